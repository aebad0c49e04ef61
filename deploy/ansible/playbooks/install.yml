---
# Installs everything that the inventory names, or brings it up to date with the variables.
- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: install
    squall_more_groups: [loadbalancer, chatops]

- name: Install the packages of all hosts at once
  hosts: squall:mongodb:rabbitmq:postgresql:redis:zookeeper:loadbalancer:chatops
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.host

- name: Install MongoDB
  hosts: mongodb
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.mongodb

- name: Install RabbitMQ
  hosts: rabbitmq
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.rabbitmq

- name: Install PostgreSQL
  hosts: postgresql
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.postgresql

- name: Install Redis
  hosts: redis
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.redis

- name: Install ZooKeeper
  hosts: zookeeper
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  any_errors_fatal: true
  roles:
    - squall.squall.zookeeper

- name: Install the nodes
  ansible.builtin.import_playbook: nodes.yml

- name: Complete a change of passwords
  ansible.builtin.import_playbook: end_interim_users.yml

- name: Complete a switch to TLS
  ansible.builtin.import_playbook: require_tls.yml

- name: Install the load balancer
  hosts: loadbalancer
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.loadbalancer

- name: Install the chat bot
  hosts: chatops
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.chatops

- name: Check that each server has all its members
  ansible.builtin.import_playbook: check_members.yml
