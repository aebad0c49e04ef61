---
# Part of `restore`, for the dumps of a cluster.
- name: Restore a cluster from dumps
  hosts: "{{ 'squall:mongodb:postgresql' if hostvars[groups['squall'][0]].squall_restores_dumps | default(false) else [] }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  environment:
    PATH: /opt/mongodb/bin:/usr/sbin:/usr/bin:/sbin:/bin
  vars:
    squall_dumps: "{{ hostvars[groups['squall'][0]].squall_restored_backup }}"
    squall_restore_dir: /var/lib/squall-restore
    squall_restores_workflows: "{{ squall_in_recovery.stdout | default('') == 'f' }}"
    squall_restores_resources: "{{ inventory_hostname == groups['mongodb'][0] }}"
    # The replica set's name leads to its primary.
    squall_mongorestore: >-
      mongorestore --config {{ squall_restore_dir }}/login.yml --username admin --authenticationDatabase admin
      --host {{ mongodb_replica_set }}/{{ squall_address }}:{{ mongodb_port }}
      {{ '' if squall_tls_stage == 'off' else '--ssl --sslCAFile ' ~ squall_servers_dir ~ '/ca.pem' }}
      --gzip --archive={{ squall_restore_dir }}/resources.dump
  tasks:
    - name: Restore the dumps
      block:
        - name: Check the dumps while the nodes still run
          check_mode: false
          block:
            - name: Find PostgreSQL's primary
              ansible.builtin.command: runuser -u postgres -- psql --no-psqlrc --port {{ postgresql_port }} -Atc 'SELECT pg_is_in_recovery()'
              register: squall_in_recovery
              changed_when: false
              when: "'postgresql' in group_names"

            - name: Check that there is one
              ansible.builtin.assert:
                that: "'f' in groups['postgresql'] | default([]) | map('extract', hostvars, ['squall_in_recovery', 'stdout'])"
                fail_msg: Nothing was changed. No host of the group postgresql is a primary.
                quiet: true
              run_once: true

            - name: Copy the dumps
              ansible.builtin.copy:
                src: "{{ squall_dumps }}/{{ item }}.dump"
                dest: "{{ squall_restore_dir }}/"
                mode: "0600"
                directory_mode: "0700"
              loop: "{{ (['workflows'] if squall_restores_workflows else []) + (['resources'] if squall_restores_resources else []) }}"
              changed_when: false

            - name: Write the password for mongorestore
              squall.squall.files:
                files:
                  - path: "{{ squall_restore_dir }}/login.yml"
                    content: "password: {{ mongodb_admin_password | to_json(vault_to_text=true) }}\n"
                    mode: "0600"
              no_log: true
              changed_when: false
              when: squall_restores_resources

            - name: Read the dump of the workflows
              ansible.builtin.command: pg_restore --file /dev/null {{ squall_restore_dir }}/workflows.dump
              register: squall_workflows_test
              changed_when: false
              failed_when: false
              when: squall_restores_workflows

            - name: Try the dump of the resources
              ansible.builtin.command: "{{ squall_mongorestore }} --dryRun"
              register: squall_resources_test
              changed_when: false
              failed_when: false
              when: squall_restores_resources

            - name: Check that the dumps can be restored
              ansible.builtin.assert:
                that: squall_failed_tests | length == 0
                fail_msg: "Nothing was changed. The dumps can't be restored: {{ squall_failed_tests | map(attribute='stderr') | join(' ') }}"
                quiet: true
              vars:
                squall_failed_tests: "{{ [squall_workflows_test, squall_resources_test] | reject('skipped') | selectattr('rc', 'ne', 0) | list }}"

        - name: Stop the node
          ansible.builtin.systemd_service:
            name: squall
            state: stopped
          when: "'squall' in group_names"

        # After an interruption, the copy of the first run is the one that counts. Releases before 0.2.0 can't make one.
        - name: Keep a copy of the present data on the first node
          ansible.builtin.shell:
            cmd: |
              set -eu
              copy=/var/lib/squall/before-restore-$(date -u +%Y-%m-%dT%H%M%SZ)
              mkdir -m 700 "$copy"
              squall backup "$copy/squall-backup.tar.gz"
              cp -p /var/lib/squall/datastore-key.json "$copy"
            creates: "{{ squall_restore_guard }}"
          register: squall_kept
          when: inventory_hostname == groups['squall'][0] and host_survey.found.version is version('0.2.0', '>=')

        - name: Keep the node from starting on half of the data
          ansible.builtin.shell:
            cmd: install -D -m 644 /dev/stdin {{ squall_restore_guard }} && systemctl daemon-reload
            stdin: |
              [Service]
              ExecStartPre=/bin/sh -c "echo A restore is incomplete: run the playbook restore again.; exit 1"
              Restart=no
          changed_when: true
          when: "'squall' in group_names"

        - name: Replace the workflows
          ansible.builtin.shell: >-
            runuser -u postgres -- pg_restore --port {{ postgresql_port }} --clean --if-exists --single-transaction
            --dbname {{ postgresql_database }} <{{ squall_restore_dir }}/workflows.dump
          changed_when: true
          when: squall_restores_workflows

        - name: Replace the resources
          ansible.builtin.command: "{{ squall_mongorestore }} --drop"
          changed_when: true
          when: squall_restores_resources

        - name: Put back the users and the key of the datastore's secrets
          ansible.builtin.copy:
            src: "{{ item }}"
            dest: /var/lib/squall/
            mode: "0600"
          with_fileglob:
            - "{{ squall_dumps }}/htpasswd"
            - "{{ squall_dumps }}/admin-password"
            - "{{ squall_dumps }}/datastore-key.json"
          when: "'squall' in group_names"

        # The group of the nodes has agreed on a key, too. A new group takes the one above.
        - name: Let the nodes bootstrap a new group
          ansible.builtin.file:
            path: /var/lib/squall/raft
            state: absent
          when: "'squall' in group_names"
      always:
        - name: Delete the dumps and the password on the host
          ansible.builtin.file:
            path: "{{ squall_restore_dir }}"
            state: absent
          changed_when: false
          check_mode: false

        - name: Start the node again if no copy could be made
          ansible.builtin.systemd_service:
            name: squall
            state: started
          when: hostvars[groups['squall'][0]].squall_kept | default({}) is failed and 'squall' in host_services
