---
# Run this when the nodes are ready.
- name: Create the administrator
  ansible.builtin.include_tasks: administrator.yml
  when: st2_auth_password | length > 0

- name: Define roles
  ansible.builtin.include_tasks: rbac.yml
  when: st2_rbac_enable is not none and st2_rbac_enable | bool
  run_once: true

- name: Install packs
  ansible.builtin.command:
    cmd: st2-pack-install {{ item }}
    creates: "{{ node_data_dir }}/packs/{{ item | regex_replace('=[^/]*$', '') | basename | regex_replace('^stackstorm-|[.]git$', '') }}"
  loop: "{{ st2_packs }}"
  run_once: true
