---
- name: Start the remaining members
  ansible.builtin.import_tasks: resume.yml

- name: Remove the member
  squall.squall.rabbitmq_member:
    address: "{{ squall_addresses[node] }}"
    members: "{{ rabbitmq_members }}"
    state: absent
  run_once: true
