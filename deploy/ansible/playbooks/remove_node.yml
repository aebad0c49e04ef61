---
# Removes a machine for good, running or lost: -e node=n3. It leaves all clusters of which it is a member. Afterwards,
# delete it from the inventory and run `install`; or give its name to a new machine and run `install`.
- name: Check what is asked
  hosts: localhost
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Check that the host exists
      ansible.builtin.assert:
        that: node | default('') in groups['all']
        fail_msg: >-
          Nothing was changed. {{ 'The inventory has no host ' ~ node if node is defined else 'No host was named' }}.
          Use -e node=NAME with one of {{ groups['all'] | join(', ') }}.
        quiet: true

    - name: Check that its servers have other hosts
      ansible.builtin.assert:
        that:
          - groups['postgresql'] | default([]) != [node]
          - groups['mongodb'] | default([]) != [node]
          - groups['rabbitmq'] | default([]) != [node]
        fail_msg: >-
          Nothing was changed. {{ node }} is the only host of a server: add two more to its group and run install first.
          If it is lost, see "With Ansible" in the manual's page on backups.
        quiet: true

- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: remove_node
    squall_more_groups: [loadbalancer, chatops]

- name: Stop the machine's services, unless it is lost
  hosts: "{{ [node | default('')] | select('in', groups['squall_up'] | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Let the node finish its actions
      ansible.builtin.command: squall cluster drain {{ squall_node_name | quote }}
      changed_when: true
      when: host_survey.found.serving and host_survey.found.version is version('0.2.0', '>=')
      timeout: "{{ squall_long_task_timeout }}"

    - name: Stop the services
      ansible.builtin.systemd_service:
        name: "{{ item.service }}"
        state: stopped
        enabled: false
      loop:
        - { group: loadbalancer, service: keepalived, installed: "{{ loadbalancer_virtual_address | length > 0 }}" }
        - { group: squall, service: squall }
        - { group: postgresql, service: patroni, installed: "{{ host_survey.found.has_patroni }}" }
        - { group: postgresql, service: etcd, installed: "{{ host_survey.found.has_patroni }}" }
        - { group: rabbitmq, service: rabbitmq-server }
        - { group: mongodb, service: mongod }
        - { group: loadbalancer, service: "{{ loadbalancer_program }}" }
        - { group: chatops, service: st2chatops }
      loop_control:
        label: "{{ item.service }}"
      register: squall_stopped
      # An empty machine may already have taken the address.
      failed_when: squall_stopped is failed and 'Could not find the requested service' not in squall_stopped.msg
      when: item.group in group_names and item.installed | default(true)

    - name: Set PostgreSQL's data aside
      ansible.builtin.shell: |
        set -eu
        data={{ host_survey.found.postgresql_data_dir | quote }}
        [ ! -e "$data" ] || mv "$data" "$data.unused-$(date +%s)"
        rm -rf /var/lib/etcd/squall /etc/patroni/config.yml
      changed_when: true
      when: host_survey.found.has_patroni

    - name: Delete what keeps the machine from joining again
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: [/var/lib/squall/raft, /var/lib/rabbitmq/mnesia, /etc/squall/cert.pem]

- name: Remove the node from the cluster
  hosts: "squall:&squall_up:!{{ node | default('all') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: List the members
      ansible.builtin.command: squall cluster status --json
      register: cluster_status
      changed_when: false
      check_mode: false
      run_once: true

    - name: Remove the node
      ansible.builtin.command: squall cluster remove {{ hostvars[node].squall_node_name | default(node) }}
      when: cluster_status.stdout is search('"' ~ hostvars[node].squall_node_name | default(node) ~ '"')
      changed_when: true
      run_once: true

- name: Remove the member from RabbitMQ's cluster
  hosts: "rabbitmq:&squall_up:!{{ node | default('all') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_removed_hosts: ["{{ node }}"]
  roles:
    - squall.squall.settings
  tasks:
    - name: Remove the member
      ansible.builtin.include_role:
        name: squall.squall.rabbitmq
        tasks_from: forget
      when: node in groups['rabbitmq']

- name: Remove the member from MongoDB's replica set
  hosts: "mongodb:&squall_up:!{{ node | default('all') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Remove the member
      squall.squall.mongodb_replica_set:
        name: "{{ mongodb_replica_set }}"
        members: "{{ ansible_play_hosts | map('extract', squall_addresses) | product([mongodb_port]) | map('join', ':') }}"
        removed: ["{{ squall_addresses[node] }}:{{ mongodb_port }}"]
        port: "{{ mongodb_port }}"
        admin_password: "{{ mongodb_admin_password }}"
        user: "{{ mongodb_user }}"
        password: "{{ mongodb_password }}"
        database: "{{ mongodb_database }}"
      when: node in groups['mongodb']
      run_once: true

- name: Remove the member from PostgreSQL's cluster
  hosts: "postgresql:&squall_up:!{{ node | default('all') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Remove the member
      ansible.builtin.include_role:
        name: squall.squall.postgresql
        tasks_from: forget
      when: node in groups['postgresql'] and squall_state.with_patroni | length > 0

- name: Check that each server has all its members
  ansible.builtin.import_playbook: check_members.yml
  vars:
    squall_removed_hosts: ["{{ node | default('') }}"]
