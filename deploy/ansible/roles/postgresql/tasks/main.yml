---
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

- name: Create the database files
  ansible.builtin.command:
    cmd: postgresql-setup --initdb
    creates: /var/lib/pgsql/data/PG_VERSION
  when: ansible_facts['os_family'] == 'RedHat'

- name: Find the server's version and name
  ansible.builtin.command: pg_lsclusters --no-header
  register: postgresql_clusters
  changed_when: false
  check_mode: false
  when: ansible_facts['os_family'] == 'Debian'

- name: Install etcd
  ansible.builtin.include_tasks: etcd.yml
  when: squall_state.postgresql_replicated

- name: Run a server of its own, which Patroni can take over
  ansible.builtin.include_tasks: standalone.yml
  when: not squall_state.postgresql_replicated or (postgresql_has_data and not postgresql_is_member)

- name: Replicate the server
  ansible.builtin.include_tasks: patroni.yml
  when: squall_state.postgresql_replicated
