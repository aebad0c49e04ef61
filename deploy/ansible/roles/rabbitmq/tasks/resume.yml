---
- name: Start the members that have data
  squall.squall.rabbitmq_member:
    address: "{{ squall_address }}"
    members: "{{ rabbitmq_members }}"
    state: resumed
  register: rabbitmq_resumed

- name: Stop them from waiting for a lost member  # noqa: no-handler
  squall.squall.rabbitmq_member:
    address: "{{ squall_address }}"
    members: "{{ rabbitmq_members }}"
    state: unblocked
  throttle: 1
  when: rabbitmq_resumed is changed
