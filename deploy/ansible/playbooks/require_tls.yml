---
# Part of `install`: the end of a switch to TLS. The nodes use it by now, so the servers stop accepting anything else.
- name: Find the hosts that are switching to TLS
  hosts: squall_up
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Group the hosts
      ansible.builtin.group_by:
        key: squall_switching
      changed_when: false
      when: squall_state.tls == 'switching' and not ansible_check_mode

- name: Survey them again, because this run may have started servers
  hosts: "{{ groups['squall_switching'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.settings
  tasks:
    - name: Survey the hosts
      ansible.builtin.import_role:
        name: squall.squall.host
        tasks_from: survey

- name: Let MongoDB's members use TLS among themselves
  hosts: "{{ groups['squall_switching'] | default([]) | select('in', groups['mongodb'] | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_tls_stage: preferred
  roles:
    - squall.squall.mongodb

- name: Require TLS for MongoDB
  hosts: "{{ groups['squall_switching'] | default([]) | select('in', groups['mongodb'] | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_tls_stage: required
  roles:
    - squall.squall.mongodb

- name: Require TLS for RabbitMQ
  hosts: "{{ groups['squall_switching'] | default([]) | select('in', groups['rabbitmq'] | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_tls_stage: required
  roles:
    - squall.squall.rabbitmq

- name: Require TLS for PostgreSQL
  hosts: "{{ groups['squall_switching'] | default([]) | select('in', groups['postgresql'] | default([])) | list }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  vars:
    squall_tls_stage: required
  roles:
    - squall.squall.postgresql

- name: Complete the switch to TLS
  hosts: "{{ groups['squall_switching'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Record that TLS is required
      squall.squall.files:
        files:
          - { path: "{{ squall_servers_dir }}/tls", content: required }
