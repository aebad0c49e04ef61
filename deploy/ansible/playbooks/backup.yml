---
# Copies everything that a new installation needs to the controller, into a new directory below `squall_backup_dir`. The
# nodes go on working. Large files belong to the user that Ansible connects as until they are fetched: with `become`,
# Ansible would hold them in memory.
- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: backup

- name: Back up the data
  hosts: squall:&squall_up
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Name the backup after the time, and choose a node and a form
      ansible.builtin.set_fact:
        squall_new_backup: "{{ squall_backup_dir }}/{{ now(utc=true, fmt='%Y-%m-%dT%H%M%SZ') }}"
        squall_backup_host: "{{ (squall_state.ready + squall_state.installed) | first }}"
        squall_needs_dumps: >-
          {{ groups['mongodb'] | default([]) | length > 0 and not without_workflows | default(false) | bool
             and (not squall_backup_archive | bool or squall_state.versions | select('version', '0.2.0', '<') | list | length > 0) }}
      run_once: true

    - name: Check that the databases can be dumped
      ansible.builtin.assert:
        that:
          - groups['mongodb'] is not subset(squall_state.down)
          - groups['postgresql'] | default([]) | length == 0 or groups['postgresql'] is not subset(squall_state.down)
        fail_msg: Dumps need a host of MongoDB and one of PostgreSQL that can be reached.
        quiet: true
      when: squall_needs_dumps
      run_once: true

    - name: Create the directory of the backup
      ansible.builtin.file:
        path: "{{ squall_new_backup }}.incomplete"
        state: directory
        mode: "0700"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Copy an archive and its key
      when: inventory_hostname == squall_backup_host and not squall_needs_dumps
      block:
        # Only the single node of a release before 0.2.0 can't check an archive.
        - name: Write the archive and check it
          ansible.builtin.shell: |
            set -eu
            umask 077
            squall backup {{ '--without-workflows' if without_workflows | default(false) | bool else '' }} /var/tmp/squall-backup.tar.gz
            {{ 'squall restore --dry-run /var/tmp/squall-backup.tar.gz' if host_survey.found.version is version('0.2.0', '>=') else '' }}
            chown "${SUDO_USER:-root}" /var/tmp/squall-backup.tar.gz
          register: squall_backup_result
          changed_when: true

        - name: Show what the archive lacks
          ansible.builtin.debug:
            var: squall_backup_result.stderr_lines
          when: "'warning:' in squall_backup_result.stderr | default('')"

        - name: Fetch the archive
          ansible.builtin.fetch:
            src: /var/tmp/squall-backup.tar.gz
            dest: "{{ squall_new_backup }}.incomplete/"
            flat: true
          become: false

        - name: Fetch the key of the datastore's secrets
          ansible.builtin.fetch:
            src: /var/lib/squall/datastore-key.json
            dest: "{{ squall_new_backup }}.incomplete/"
            flat: true
      always:
        - name: Delete the archive on the node
          ansible.builtin.file:
            path: /var/tmp/squall-backup.tar.gz
            state: absent

- name: Back up a cluster with the servers' own tools
  ansible.builtin.import_playbook: backup_dumps.yml
  when: hostvars[squall_state.installed[0]].squall_needs_dumps

- name: Back up what each node has for itself
  hosts: squall:&squall_up
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  # A node that is lost keeps no one from backing up the others.
  ignore_unreachable: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Pack the key of remote actions and the overrides of packs
      ansible.builtin.shell: |
        set -eu
        umask 077
        tar --ignore-failed-read -czf /var/tmp/squall-node.tar.gz \
          {{ st2_ssh_key_file | quote }} {{ (st2_ssh_key_file ~ '.pub') | quote }} /var/lib/squall/overrides
      changed_when: true

    - name: Fetch the archive
      ansible.builtin.fetch:
        src: /var/tmp/squall-node.tar.gz
        dest: "{{ squall_new_backup }}.incomplete/nodes/{{ inventory_hostname }}.tar.gz"
        flat: true

    - name: Delete the archive on the node
      ansible.builtin.file:
        path: /var/tmp/squall-node.tar.gz
        state: absent

- name: Complete the backup
  hosts: squall:&squall_up
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Give the directory its name
      ansible.builtin.command:
        cmd: mv {{ squall_new_backup | quote }}.incomplete {{ squall_new_backup | quote }}
        creates: "{{ squall_new_backup }}"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Say where the backup is
      ansible.builtin.debug:
        msg: >-
          The backup is in {{ squall_new_backup }}.{{ squall_backup_note if squall_absent_nodes else '' }}
      vars:
        squall_absent_nodes: "{{ groups['squall'] | difference(ansible_play_hosts) }}"
        squall_backup_note: >-
          {{ ' ' }}It lacks the SSH key and the overrides of {{ squall_absent_nodes | join(', ') }}; a restore uses those of another node.
      run_once: true
