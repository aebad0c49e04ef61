---
# Upgrades the nodes to the newest packages, or to `squall_version`.
- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: upgrade

- name: Upgrade the nodes
  ansible.builtin.import_playbook: nodes.yml
  vars:
    squall_upgrade: true

- name: Report the result
  hosts: squall
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Ask for the version
      ansible.builtin.command: squall --version
      register: squall_upgraded
      changed_when: false
      check_mode: false

    - name: Show the versions
      ansible.builtin.debug:
        msg: "{{ 'Upgraded from ' ~ squall_before ~ ' to ' ~ squall_after if squall_after != squall_before else 'Still ' ~ squall_after ~ ': ' ~ squall_why }}"
      vars:
        squall_before: "{{ host_survey.found.version or 'nothing' }}"
        squall_after: "{{ squall_upgraded.stdout | regex_search('[0-9]+[.][0-9]+[.][0-9]+') }}"
        squall_why: >-
          {{ 'squall_version is ' ~ squall_version if squall_version not in ['present', 'latest']
             else 'there is no newer release in ' ~ squall_packages_dir if squall_packages_dir
             else 'the repositories have no newer release, and squall_packages_dir is not set' }}
