---
# A new server in the place of a lost one has its name, with which it can't join. A stopped member has its data.
- name: Look for data of a member
  ansible.builtin.stat:
    path: /var/lib/rabbitmq/mnesia/rabbit@{{ squall_address }}
  register: rabbitmq_data

- name: Let the cluster forget the former member of this name
  ansible.builtin.command: rabbitmqctl forget_cluster_node rabbit@{{ squall_address }}
  delegate_to: "{{ rabbitmq_running | first }}"
  register: rabbitmq_forgotten
  changed_when: rabbitmq_forgotten.rc == 0
  # A server that is added was no member before.
  failed_when: false
  when: not rabbitmq_data.stat.exists

- name: Record that the member needs copies of the queues
  squall.squall.files:
    files:
      - { path: /etc/rabbitmq/lacks-queues, content: "" }
  when: not rabbitmq_data.stat.exists
