---
# Gives node_settings_dir, which the node watches, one file for each pack in node_settings.
- name: Create the directory of the settings
  ansible.builtin.file:
    path: "{{ node_settings_dir }}"
    state: directory
    mode: "0700"

- name: List the settings on the node
  ansible.builtin.find:
    paths: "{{ node_settings_dir }}"
    patterns: "*.yaml"
  register: node_settings_files

- name: Delete settings that are no longer wanted
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ node_settings_files.files | map(attribute='path') | list }}"
  when: (item | basename | splitext | first) not in node_settings

- name: Write the settings
  squall.squall.files:
    files:
      - path: "{{ node_settings_dir }}/{{ item }}.yaml"
        content: "# Written by Ansible.\n{{ node_settings[item] | to_json(vault_to_text=true) | from_json | to_nice_yaml }}"
        mode: "0600"
  loop: "{{ node_settings | list }}"
  no_log: true
