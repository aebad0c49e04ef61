---
# Installs the nodes, or brings them up to date: the part of `install` and `upgrade` that concerns the nodes.
- name: Install and configure all nodes
  hosts: "{{ squall_updated_nodes | default('squall') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.node

# The cluster stays available: a stopping node finishes its requests, and the next one follows when this one is ready. A
# node that doesn't become ready ends the playbook.
- name: Restart one node after the other
  hosts: "{{ squall_updated_nodes | default('squall') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  serial: 1
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Restart the node
      ansible.builtin.include_role:
        name: squall.squall.node
        tasks_from: restart

- name: Create users, roles and packs
  hosts: "{{ squall_updated_nodes | default('squall') }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Create users, roles and packs
      ansible.builtin.include_role:
        name: squall.squall.node
        tasks_from: content
