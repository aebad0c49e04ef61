---
- name: Gather the facts that the roles need
  ansible.builtin.setup:
    gather_subset: ["!all"]

- name: Survey the hosts, unless the playbook has
  ansible.builtin.include_tasks: survey.yml
  when: squall_state is not defined

# Ansible installs it on fresh hosts, but not with --check.
- name: Look for the Python package with which Ansible uses apt
  ansible.builtin.command: /usr/bin/python3 -c 'import apt'
  register: host_python_apt
  changed_when: false
  failed_when: false
  check_mode: false
  when: ansible_check_mode and ansible_facts['os_family'] == 'Debian'

- name: Add MongoDB's repository
  ansible.builtin.include_role:
    name: squall.squall.mongodb
    tasks_from: repository
  when: "'mongodb' in group_names and not mongodb_archive and host_has_mongodb_repository and not host_lacks_apt"

- name: Look for RabbitMQ among the installed and available packages
  ansible.builtin.dnf:
    list: rabbitmq-server
  register: host_rabbitmq_packages
  when: "'rabbitmq' in group_names and host_is_redhat"

- name: Add RabbitMQ's repositories
  ansible.builtin.include_role:
    name: squall.squall.rabbitmq
    tasks_from: repository
  when: "'rabbitmq' in group_names and host_is_redhat and host_rabbitmq_packages.results | length == 0"

# Nothing is started: each role starts its server once, when it is configured.
- name: Install the packages for all roles of the host
  ansible.builtin.apt:
    name: "{{ host_packages }}"
    install_recommends: false
    update_cache: true
    cache_valid_time: "{{ 0 if host_has_new_repository else 3600 }}"
    policy_rc_d: 101
  register: host_debian_packages
  when: ansible_facts['os_family'] == 'Debian' and not host_skips_apt

- name: Install the packages for all roles of the host
  ansible.builtin.dnf:
    name: "{{ host_packages }}"
  register: host_redhat_packages
  when: host_is_redhat and not host_skips_dnf

- name: Trust the servers' authority, and record whether they use TLS
  squall.squall.files:
    files:
      - path: "{{ squall_servers_dir }}/ca.pem"
        content: "{{ lookup('squall.squall.credential', squall_secrets_dir, 'authority') }}"
      - path: "{{ squall_servers_dir }}/tls"
        content: "{{ squall_state.tls }}"
  when: squall_state.tls != 'off' or squall_state.postgresql_replicated

- name: Remember whether packages are missing
  ansible.builtin.set_fact:
    host_lacks_packages: >-
      {{ host_skips_apt or host_skips_dnf
         or ansible_check_mode and (host_debian_packages is changed or host_redhat_packages is changed) }}
