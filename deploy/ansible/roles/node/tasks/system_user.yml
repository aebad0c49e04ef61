---
- name: Create the user that actions run as
  ansible.builtin.user:
    name: "{{ st2_system_user }}"
    system: true
    shell: /bin/bash

- name: Read the node's users and SSH key
  squall.squall.node_logins:
    key_file: "{{ st2_ssh_key_file }}"
  register: node_logins
  no_log: true

- name: Give the node the users and the SSH key of the others
  squall.squall.node_logins:
    key_file: "{{ st2_ssh_key_file }}"
    owner: "{{ st2_system_user }}"
    nodes: "{{ node_all_logins }}"
    first_key: "{{ omit if node_all_logins | selectattr('key') | list else lookup('squall.squall.credential', squall_secrets_dir, 'ssh') }}"
    users: "{{ squall_users }}"
  vars:
    node_all_logins: "{{ ansible_play_hosts | map('extract', hostvars, ['node_logins', 'found']) | list }}"
  no_log: true

- name: Let the user run commands as root
  squall.squall.files:
    files:
      - path: /etc/sudoers.d/squall
        content: "{{ st2_system_user }} ALL=(ALL) NOPASSWD: SETENV: ALL\n"
        mode: "0440"
        validate: visudo -cf %s
  when: st2_system_user_in_sudoers | bool

- name: Don't let the user run commands as root
  ansible.builtin.file:
    path: /etc/sudoers.d/squall
    state: absent
  when: not st2_system_user_in_sudoers | bool
