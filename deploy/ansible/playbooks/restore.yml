---
# Puts back what the playbook `backup` has copied, into an installation that the playbook `install` has made. It takes the
# newest backup, or the one that -e backup=DIRECTORY names. The data that is there is replaced.
- name: Find the backup
  ansible.builtin.import_playbook: find_backup.yml

- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: restore

- name: Restore an archive
  hosts: squall
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_restore_dir: /var/lib/squall-restore
    # The earliest backups have the key in the archive.
    squall_has_key: "{{ (squall_restored_backup ~ '/datastore-key.json') is exists }}"
    # Before 0.2.0, `squall restore` lacks --key, --dry-run and --no-hints.
    squall_has_options: "{{ (host_survey.found.version or '0.2.0') is version('0.2.0', '>=') }}"
    squall_restore_command: >-
      squall restore {{ squall_restore_dir }}/squall-backup.tar.gz {{ '--no-hints' if squall_has_options else '' }}
      {{ '--key ' ~ squall_restore_dir ~ '/datastore-key.json' if squall_has_key and squall_has_options else '' }}
      {{ '--workflows-only' if workflows_only | default(false) | bool else '' }}
  roles:
    - squall.squall.settings
  tasks:
    - name: Restore the archive
      when: not squall_restores_dumps
      block:
        - name: Check the archive while the nodes still run
          check_mode: false
          block:
            - name: Copy the archive and its key
              ansible.builtin.copy:
                src: "{{ squall_restored_backup }}/{{ item }}"
                dest: "{{ squall_restore_dir }}/"
                mode: "0600"
                directory_mode: "0700"
              loop: "{{ ['squall-backup.tar.gz'] + (['datastore-key.json'] if squall_has_key else []) }}"
              changed_when: false

            - name: Try the archive
              ansible.builtin.command: "{{ squall_restore_command }} --dry-run"
              register: squall_archive_test
              changed_when: false
              failed_when: false
              when: squall_has_options

            - name: Check that the archive can be restored
              ansible.builtin.assert:
                that: squall_archive_test.rc == 0
                fail_msg: "Nothing was changed. The archive can't be restored: {{ squall_archive_test.stderr }}"
                quiet: true
              when: squall_has_options

        - name: Stop the node
          ansible.builtin.systemd_service:
            name: squall
            state: stopped

        - name: Put back the key for the archive's secrets, and keep a copy of the present one
          ansible.builtin.copy:
            src: "{{ squall_restored_backup }}/datastore-key.json"
            dest: /var/lib/squall/datastore-key.json
            mode: "0600"
            backup: true
          when: squall_has_key and not squall_has_options

        - name: Replace the databases, and the files of the first node
          ansible.builtin.command: "{{ squall_restore_command }}"
          register: squall_restore_result
          changed_when: true
          run_once: true

        - name: Show where the replaced data is, and what the archive lacks
          ansible.builtin.debug:
            msg: "{{ squall_restore_result.stdout_lines | default([]) + squall_restore_result.stderr_lines | default([]) }}"
          run_once: true

        - name: Replace the files of the other nodes
          ansible.builtin.command: "{{ squall_restore_command }} --files-only"
          when: inventory_hostname != ansible_play_hosts_all[0] and not workflows_only | default(false) | bool
          changed_when: true
      always:
        - name: Delete the archive and the key on the node
          ansible.builtin.file:
            path: "{{ squall_restore_dir }}"
            state: absent
          changed_when: false
          check_mode: false

        # If the restore has already changed something, the node refuses to start.
        - name: Start the node again after a failure
          ansible.builtin.systemd_service:
            name: squall
            state: started
          when: squall_restore_result | default({}) is failed and 'squall' in host_services

- name: Restore a cluster from dumps
  ansible.builtin.import_playbook: restore_dumps.yml

- name: Start the nodes
  hosts: squall
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Put back the key of remote actions and the overrides of packs
      ansible.builtin.unarchive:
        src: "{{ squall_restored_files | first }}"
        dest: /
      # Earlier backups don't have them.
      when: squall_restored_files | length > 0 and not workflows_only | default(false) | bool
      vars:
        # A node that is new, or was down during the backup, gets those of another.
        squall_restored_files: >-
          {{ [squall_restored_backup ~ '/nodes/'] | product([inventory_hostname] + groups['squall'], ['.tar.gz'])
             | map('join') | select('exists') | list }}

    - name: Let the node start after a restore of dumps
      ansible.builtin.shell:
        cmd: rm {{ squall_restore_guard }} && systemctl daemon-reload
        removes: "{{ squall_restore_guard }}"

    - name: Start the node
      squall.squall.node_restart:
        address: "{{ squall_local_address }}"
        port: "{{ squall_port }}"
        timeout: "{{ squall_start_timeout }}"
      timeout: "{{ squall_long_task_timeout }}"

    - name: Put back the cordon, which a new group doesn't know
      ansible.builtin.command: squall cluster cordon {{ squall_node_name | quote }}
      changed_when: true
      when: squall_restores_dumps and host_survey.found.cordoned

- name: Check that each server has all its members
  ansible.builtin.import_playbook: check_members.yml
