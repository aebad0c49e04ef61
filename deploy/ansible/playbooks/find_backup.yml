---
# Finds the backup that `restore` and `rebuild` take, before anything is changed.
- name: Find the backup
  hosts: squall
  gather_facts: false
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
        that: squall_restores_dumps or (squall_restored_backup ~ '/squall-backup.tar.gz') is exists
        fail_msg: "{{ squall_restored_backup }} has no file squall-backup.tar.gz{{ ' or resources.dump' if groups['mongodb'] | default([]) else '' }}"
        quiet: true
