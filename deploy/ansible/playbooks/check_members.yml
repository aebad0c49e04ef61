---
# The end of every playbook that changes servers. A cluster that lacks a member works until it loses the next one.
- name: Check that each server has all its members
  hosts: "{{ groups['squall_up'] | default([]) }}"
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Wait for all members
      squall.squall.server_members:
        server: "{{ item.server }}"
        members: "{{ dict(squall_members | zip(squall_members | map('extract', squall_addresses))) }}"
        address: "{{ squall_address }}"
        port: "{{ item.port | default(omit) }}"
        timeout: "{{ squall_members_timeout }}"
      vars:
        squall_members: "{{ groups[item.group] | default([]) | reject('in', squall_removed_hosts) | list }}"
      loop:
        - { server: MongoDB, group: mongodb, port: "{{ mongodb_port }}" }
        - { server: RabbitMQ, group: rabbitmq }
        - { server: etcd, group: postgresql, port: "{{ etcd_port }}" }
        - { server: PostgreSQL, group: postgresql, port: "{{ patroni_port }}" }
        - { server: ZooKeeper, group: zookeeper, port: "{{ zookeeper_port }}" }
      loop_control:
        label: "{{ item.server }}"
      when:
        - inventory_hostname in (squall_members | select('in', ansible_play_hosts) | list)[:1]
        - item.group != 'postgresql' or squall_state.with_patroni | length > 0 or postgresql_patroni_files is defined
