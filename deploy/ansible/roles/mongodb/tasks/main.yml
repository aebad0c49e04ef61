---
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

# The modules need the option directConnection.
- name: Install PyMongo unless the host has a recent one
  ansible.builtin.pip:
    name: pymongo>=3.11
    umask: "0022"
  when: ansible_facts['os_family'] == 'RedHat'

- name: Install the server from an archive
  ansible.builtin.include_tasks: archive.yml
  when: mongodb_archive | length > 0

- name: Look after the running server
  ansible.builtin.import_tasks: service.yml

- name: Write the secret that the members share
  squall.squall.files:
    files:
      - path: /etc/mongod.key
        content: "{{ mongodb_key }}"
        owner: "{{ mongodb_system_user }}"
        group: "{{ mongodb_system_user }}"
        mode: "0400"
    read_by: mongod
  no_log: true
  notify: Restart MongoDB

- name: Write the server's certificate
  squall.squall.files:
    files:
      - path: "{{ squall_servers_dir }}/mongodb.pem"
        content: "{{ squall_server_certificate }}"
        owner: "{{ mongodb_system_user }}"
        mode: "0600"
    read_by: mongod
  no_log: true
  notify: Restart MongoDB
  when: squall_tls_stage != 'off'

- name: Configure the server
  squall.squall.files:
    files:
      - path: /etc/mongod.conf
        content: "{{ lookup('ansible.builtin.template', 'mongod.conf.j2') }}"
    read_by: mongod
  notify: Restart MongoDB

- name: Apply changes to running members, one after the other
  ansible.builtin.meta: flush_handlers

- name: Start the server
  ansible.builtin.systemd_service:
    name: mongod
    state: started
    enabled: true
    daemon_reload: true

- name: Create the replica set
  ansible.builtin.import_tasks: replica_set.yml
