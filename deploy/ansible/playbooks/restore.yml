---
# Puts back what the playbook `backup` has copied, into an installation that the playbook `install` has made. It takes the
# newest backup, or the one that -e backup=DIRECTORY names. The data that is there is replaced.
- name: Find the backup
  ansible.builtin.import_playbook: find_backup.yml

- name: Restore a cluster from an archive
  hosts: "{{ 'squall' if groups['mongodb'] | default([]) | length > 0 else [] }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    squall_restore_command: >-
      squall restore {{ squall_restore_dir.path }}/squall-backup.tar.gz
      --key {{ squall_restore_dir.path }}/datastore-key.json
  tasks:
    - name: Restore the archive
      when: not squall_restores_dumps
      block:
        - name: Create a private directory
          ansible.builtin.tempfile:
            path: /var/tmp
            prefix: squall-restore-
            state: directory
          register: squall_restore_dir

        - name: Copy the archive and its key
          ansible.builtin.copy:
            src: "{{ squall_restored_backup }}/{{ item }}"
            dest: "{{ squall_restore_dir.path }}/"
            mode: "0600"
          loop: [squall-backup.tar.gz, datastore-key.json]

        - name: Check the archive while the nodes still run
          ansible.builtin.command: "{{ squall_restore_command }} --dry-run"
          changed_when: false

        - name: Stop the node
          ansible.builtin.systemd_service:
            name: squall
            state: stopped

        - name: Replace the databases, and the files of the first node
          ansible.builtin.command: "{{ squall_restore_command }}"
          when: inventory_hostname == ansible_play_hosts_all[0]
          register: squall_restore_result
          changed_when: true

        - name: Show what the archive lacks
          ansible.builtin.debug:
            var: squall_restore_result.stderr_lines
          when: "'warning:' in squall_restore_result.stderr | default('')"

        - name: Replace the files of the other nodes
          ansible.builtin.command: "{{ squall_restore_command }} --files-only"
          when: inventory_hostname != ansible_play_hosts_all[0]
          changed_when: true
      always:
        - name: Delete the archive and the key on the node
          ansible.builtin.file:
            path: "{{ squall_restore_dir.path }}"
            state: absent
          when: squall_restore_dir.path is defined

- name: Stop the nodes for any other restore
  hosts: squall
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Stop the node
      ansible.builtin.systemd_service:
        name: squall
        state: stopped

- name: Restore a single node
  hosts: "{{ 'squall[0]' if groups['mongodb'] | default([]) | length == 0 else [] }}"
  become: true
  gather_facts: false
  tasks:
    - name: Copy the archive
      ansible.builtin.copy:
        src: "{{ squall_restored_backup }}/squall-backup.tar.gz"
        dest: /var/tmp/squall-backup.tar.gz
        mode: "0600"

    - name: Put back the key for the archive's secrets, and keep a copy of the present one
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: /var/lib/squall/datastore-key.json
        mode: "0600"
        backup: true
      with_fileglob:
        - "{{ squall_restored_backup }}/datastore-key.json"

    - name: Replace the data
      ansible.builtin.command: squall restore /var/tmp/squall-backup.tar.gz
      changed_when: true

    - name: Delete the archive on the node
      ansible.builtin.file:
        path: /var/tmp/squall-backup.tar.gz
        state: absent

- name: Restore a cluster from dumps
  ansible.builtin.import_playbook: restore_dumps.yml
  when: hostvars[groups['squall'][0]].squall_restores_dumps

- name: Start the nodes
  hosts: squall
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Put back the key of remote actions and the overrides of packs
      ansible.builtin.unarchive:
        src: "{{ squall_restored_files }}"
        dest: /
      # Earlier backups don't have them, and neither does a new node.
      when: squall_restored_files is exists
      vars:
        squall_restored_files: "{{ squall_restored_backup }}/nodes/{{ inventory_hostname }}.tar.gz"

    - name: Start the node
      squall.squall.node_restart:
        port: "{{ squall_port }}"
        timeout: "{{ squall_start_timeout }}"
