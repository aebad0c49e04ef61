---
# Finds the backup that `restore` and `rebuild` take, before anything is changed.
- name: Find the backup
  hosts: squall
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Find the backup
      ansible.builtin.set_fact:
        # The filter `default` would look for the newest one even if another is named, and fail if there is none.
        squall_restored_backup: "{{ (backup if backup is defined else (squall_backup_dir ~ '/*Z') | squall.squall.newest) | realpath }}"

    - name: Recognize the dumps of a cluster
      ansible.builtin.set_fact:
        squall_restores_dumps: "{{ groups['mongodb'] | default([]) | length > 0 and (squall_restored_backup ~ '/resources.dump') is exists }}"

    - name: Check that it has data for this installation
      ansible.builtin.assert:
        that: squall_missing_files | length == 0
        fail_msg: >-
          Nothing was changed.
          {{ 'The backup lacks ' ~ squall_missing_files | join(', ') if squall_restored_backup is directory
             else 'There is no directory ' ~ squall_restored_backup }}
        quiet: true
      vars:
        squall_needed_files: "{{ ['workflows.dump', 'datastore-key.json'] if squall_restores_dumps else ['squall-backup.tar.gz'] }}"
        squall_missing_files: "{{ [squall_restored_backup] | product(squall_needed_files) | map('join', '/') | reject('exists') | list }}"
      run_once: true

    - name: Check that the workflows can be restored alone
      ansible.builtin.assert:
        that: not squall_restores_dumps
        fail_msg: Nothing was changed. workflows_only needs an archive, and this backup has dumps.
        quiet: true
      when: workflows_only | default(false) | bool
      run_once: true

    - name: Test its compressed files
      ansible.builtin.command:
        argv: [find, "{{ squall_restored_backup }}", (, -name, "*.gz", -o, -name, resources.dump, ), -exec, gzip, --test, "{}", +]
      delegate_to: localhost
      become: false
      register: squall_backup_test
      changed_when: false
      failed_when: false
      check_mode: false
      run_once: true

    - name: Check that they are whole
      ansible.builtin.assert:
        that: squall_backup_test.rc == 0
        fail_msg: "Nothing was changed. The backup is damaged: {{ squall_backup_test.stderr | trim }}"
        quiet: true
      run_once: true
