---
# Checks what the playbook that `squall_operation` names needs, before it changes anything. The hosts that answer form the
# group squall_up.
- name: Check the hosts
  hosts: "{{ groups | select('in', ['squall', 'mongodb', 'rabbitmq', 'postgresql', 'redis', 'zookeeper'] + squall_more_groups | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  vars:
    squall_without_majority: "{{ groups | squall.squall.without_majority(node | default(''), squall_state.down) }}"
    squall_checks:
      - operations: [install, upgrade, restore]
        fails: "{{ squall_state.down | length > 0 }}"
        reason: >-
          Can't reach {{ squall_state.down | join(', ') }}. Start or replace each such host, or run remove_node and delete
          it from the inventory.
      - operations: [upgrade, restore]
        fails: "{{ squall_state.stopped_servers | length > 0 }}"
        reason: "Not running: {{ squall_state.stopped_servers | join(', ') }}. Run install first."
      - operations: [renew_certificates]
        fails: "{{ groups['squall'] | length > 1 and (squall_secrets_dir ~ '/ca/ca.key') is not exists }}"
        reason: "{{ squall_secrets_dir }}/ca lacks the authority that the nodes trust. Put that directory back."
      - operations: [backup]
        fails: "{{ squall_state.versions | length == 0 }}"
        reason: No host with a node can be reached.
      - operations: [restore]
        fails: >-
          {{ groups['mongodb'] | default([]) | length > 0 and not hostvars[groups['squall'][0]].squall_restores_dumps | default(false)
             and squall_state.versions | select('version', '0.2.0', '<') | list | length > 0 }}
        reason: A cluster needs Squall 0.2.0 to restore an archive.
      - operations: [remove_node]
        fails: "{{ squall_without_majority | length > 0 }}"
        reason: "Too few hosts would be left running for a majority in: {{ squall_without_majority | join(', ') }}."
      - operations: [install, upgrade]
        fails: "{{ squall_state.has_authority and (squall_secrets_dir ~ '/servers/ca.key') is not exists }}"
        reason: "{{ squall_secrets_dir }}/servers lacks the authority that the hosts trust. Put that directory back."
      - operations: [install, upgrade]
        fails: "{{ squall_state.tls != 'off' and squall_servers_tls not in [none, ''] and not squall_servers_tls | bool }}"
        reason: The servers use TLS, which can't be turned off again. Remove squall_servers_tls.
      - operations: [upgrade]
        fails: "{{ squall_state.tls == 'switching' }}"
        reason: The switch to TLS isn't complete. Run install first.
      - operations: [install]
        fails: "{{ squall_state.postgresql_replicated and not squall_state.postgresql_on_debian }}"
        reason: Several hosts in the group postgresql need Debian or Ubuntu, which have packages of Patroni and etcd.
      - operations: [install]
        fails: >-
          {{ squall_state.postgresql_replicated and squall_state.versions | select('version', '0.3.0', '<') | list | length > 0 }}
        reason: Several hosts in the group postgresql need Squall 0.3.0. Run upgrade with one host there first.
      - operations: [install]
        fails: >-
          {{ squall_state.postgresql_replicated and squall_state.with_databases | length > 1
             and squall_state.with_databases is not subset(squall_state.with_patroni) }}
        reason: >-
          PostgreSQL has separate databases on {{ squall_state.with_databases | join(', ') }}. A host that becomes a
          standby must have none.
    squall_obstacles: "{{ squall_checks | selectattr('operations', 'contains', squall_operation) | selectattr('fails') | map(attribute='reason') | list }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Survey the hosts
      ansible.builtin.import_role:
        name: squall.squall.host
        tasks_from: survey

    - name: Check that the playbook can finish
      ansible.builtin.assert:
        that: squall_obstacles | length == 0
        fail_msg: "Nothing was changed. {{ squall_obstacles | join(' ') }}"
        quiet: true
      run_once: true

    - name: Check the hosts' systems
      ansible.builtin.import_role:
        name: squall.squall.host
        tasks_from: preflight
      any_errors_fatal: true
      when: squall_operation == 'install'

    - name: Check that MongoDB's archive is on the controller
      ansible.builtin.assert:
        that: not mongodb_archive or '://' in mongodb_archive or mongodb_archive is file or host_survey.found.in_cluster
        fail_msg: "Nothing was changed. The file that mongodb_archive names doesn't exist: {{ mongodb_archive }}"
        quiet: true
      any_errors_fatal: true
      when: squall_operation in ['install', 'upgrade'] and 'mongodb' in group_names

    - name: Check that Squall's packages are available
      ansible.builtin.import_role:
        name: squall.squall.node
        tasks_from: preflight
      any_errors_fatal: true
      when:
        - squall_operation in ['install', 'upgrade'] and 'squall' in group_names
        - squall_operation == 'upgrade' or squall_version != 'present' or host_survey.found.version == ''

    - name: Group the hosts that answer
      ansible.builtin.group_by:
        key: squall_up
      changed_when: false
      when: inventory_hostname not in squall_state.down
