---
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

- name: Choose the user
  ansible.builtin.import_tasks: user.yml
  when: rabbitmq_running | length > 0

- name: Write the secret that the members share, and the user's password
  squall.squall.files:
    files:
      - path: /var/lib/rabbitmq/.erlang.cookie
        content: "{{ rabbitmq_cookie }}"
        owner: rabbitmq
        group: rabbitmq
        mode: "0400"
      - path: /etc/rabbitmq/definitions.json
        # Without `string`, Ansible before 2.19 makes a mapping of it again.
        content: "{{ (rabbitmq_definitions | to_nice_json ~ '\n') | string }}"
        group: rabbitmq
        mode: "0640"
    read_by: rabbitmq-server
  no_log: true
  notify: Restart RabbitMQ

- name: Write the server's certificate
  squall.squall.files:
    files:
      - path: "{{ squall_servers_dir }}/rabbitmq.pem"
        content: "{{ squall_server_certificate }}"
        owner: rabbitmq
        mode: "0600"
    read_by: rabbitmq-server
  no_log: true
  notify: Restart RabbitMQ
  when: squall_tls_stage != 'off'

- name: Configure the server
  squall.squall.files:
    files:
      - path: /etc/rabbitmq/rabbitmq.conf
        content: "{{ lookup('ansible.builtin.template', 'rabbitmq.conf.j2') }}"
      - path: /etc/rabbitmq/rabbitmq-env.conf
        content: "{{ lookup('ansible.builtin.template', 'rabbitmq-env.conf.j2') }}"
      - path: /etc/rabbitmq/enabled_plugins
        content: "{{ lookup('ansible.builtin.template', 'enabled_plugins.j2') }}"
    read_by: rabbitmq-server
  notify: Restart RabbitMQ

- name: Start the server when the machine starts
  ansible.builtin.systemd_service:
    name: rabbitmq-server
    enabled: true

- name: Start the existing members
  ansible.builtin.import_tasks: resume.yml

- name: Let new and damaged members join, one after the other
  squall.squall.rabbitmq_member:
    address: "{{ squall_address }}"
    members: "{{ rabbitmq_members }}"
    founding: "{{ ansible_play_hosts | map('extract', hostvars, ['rabbitmq_resumed', 'has_data']) is not any }}"
  throttle: 1

# Last, because a restart leaves no majority while a member is missing.
- name: Apply changes to running members, one after the other
  ansible.builtin.meta: flush_handlers
