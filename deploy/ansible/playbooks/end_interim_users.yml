---
# Part of `install`: the end of a change of passwords. A server has one password for each user, and nodes restart one after
# the other. So the new password first goes to an interim user, to which the nodes have moved by now.
- name: Find the hosts that have an interim user
  hosts: squall_up
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Group the hosts
      ansible.builtin.group_by:
        key: squall_interim_{{ item.group }}
      loop:
        - { group: mongodb, applies: "{{ mongodb_has_interim_user | default(false) }}" }
        - { group: rabbitmq, applies: "{{ rabbitmq_has_interim_user | default(false) }}" }
      changed_when: false
      when: item.applies and not ansible_check_mode

- name: Give MongoDB's user the new password
  hosts: "{{ groups['squall_interim_mongodb'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_uses_interim_users: false
  roles:
    - squall.squall.settings
  tasks:
    - name: Change the password
      ansible.builtin.import_role:
        name: squall.squall.mongodb
        tasks_from: replica_set

- name: Give RabbitMQ's user the new password
  hosts: "{{ groups['squall_interim_rabbitmq'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_uses_interim_users: false
  roles:
    - squall.squall.rabbitmq

- name: Move the nodes back to these users
  ansible.builtin.import_playbook: nodes.yml
  vars:
    squall_updated_nodes: "{{ 'squall' if 'squall_interim_mongodb' in groups or 'squall_interim_rabbitmq' in groups else [] }}"

- name: Delete MongoDB's interim user
  hosts: "{{ groups['squall_interim_mongodb'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  vars:
    squall_uses_interim_users: false
    mongodb_deletes_interim_user: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Delete the user
      ansible.builtin.import_role:
        name: squall.squall.mongodb
        tasks_from: replica_set

- name: Delete RabbitMQ's interim user
  hosts: "{{ (groups['squall_interim_rabbitmq'] | default([]))[:1] }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Delete the user
      ansible.builtin.command: rabbitmqctl delete_user {{ (rabbitmq_user ~ squall_interim_suffix) | quote }}
      changed_when: true
