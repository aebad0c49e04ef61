---
- name: Create the directories of the definitions
  ansible.builtin.file:
    path: "{{ node_data_dir }}/rbac/{{ item }}"
    state: directory
    mode: "0750"
  loop: [roles, assignments, mappings, teams]
  # Without their directory, teams that were defined through the API stay.
  when: item != 'teams' or 'teams' in st2_rbac

- name: List the definitions on the node
  ansible.builtin.find:
    paths: "{{ node_data_dir }}/rbac"
    patterns: "*.yaml"
    recurse: true
  register: node_definitions

- name: Delete definitions that are no longer wanted
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ node_definitions.files | map(attribute='path') | difference(node_rbac_files | map(attribute='path')) }}"
  register: node_deleted_definitions

- name: Write the definitions
  squall.squall.files:
    files: "{{ node_rbac_files }}"
  register: node_written_definitions
  when: node_rbac_files | length > 0

- name: Apply the roles
  ansible.builtin.command: squall rbac apply
  changed_when: true
  when: node_deleted_definitions is changed or node_written_definitions is changed
