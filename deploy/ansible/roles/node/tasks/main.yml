---
# Installs and configures the node. Other nodes go on running: tasks/restart.yml restarts them, one after the other.
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

- name: Install the packages
  ansible.builtin.include_tasks: packages.yml

- name: Prepare the user that actions run as
  ansible.builtin.include_tasks: system_user.yml

- name: Give the node a certificate
  ansible.builtin.include_tasks: certificate.yml
  when: node_in_cluster

- name: Write the passwords of the servers
  squall.squall.files:
    files: "{{ node_password_files }}"
  no_log: true
  when: node_password_files | length > 0

- name: Write the configurations of packs
  ansible.builtin.include_tasks: pack_settings.yml
  vars:
    node_settings_dir: "{{ node_config_dir }}/configs"
    node_settings: "{{ squall_pack_configs }}"
  when: squall_pack_configs is not none

- name: Write the overrides of packs
  ansible.builtin.include_tasks: pack_settings.yml
  vars:
    node_settings_dir: "{{ node_config_dir }}/overrides"
    node_settings: "{{ squall_pack_overrides }}"
  when: squall_pack_overrides is not none

# Nodes trust IP addresses, and the inventory may have names.
- name: Look up the addresses of the load balancers
  ansible.builtin.command:
    argv: "{{ ['getent', 'ahosts'] + node_balancers }}"
  register: node_balancer_addresses
  changed_when: false
  check_mode: false
  when: node_balancers | length > 0

- name: Ask for the installed version
  ansible.builtin.command: squall --version
  register: node_version
  changed_when: false
  check_mode: false
  when: squall_state.postgresql_replicated

- name: Configure the node
  squall.squall.files:
    files:
      - path: "{{ node_config_dir }}/squall.toml"
        content: "# Written by Ansible.\n{{ node_config | squall.squall.to_toml }}"
        mode: "0600"
        validate: squall config --config %s

- name: Start the node when the machine starts
  ansible.builtin.systemd_service:
    name: squall
    enabled: true

- name: Start the node, or restart it if it can't serve with its former configuration
  squall.squall.node_restart:
    address: "{{ squall_local_address }}"
    port: "{{ squall_port }}"
    timeout: "{{ squall_start_timeout }}"
    restart: unready
    files: "{{ node_files_read_at_start }}"
  timeout: "{{ squall_long_task_timeout }}"
