---
rabbitmq_members: "{{ groups['rabbitmq'] | reject('in', squall_removed_hosts) | map('extract', squall_addresses) | list }}"
# The members whose server ran before.
rabbitmq_running: >-
  {{ groups['rabbitmq'] | select('in', ansible_play_hosts) | map('extract', hostvars) | selectattr('host_services', 'defined')
     | selectattr('host_services', 'contains', 'rabbitmq-server') | map(attribute='inventory_hostname') | list }}
# Erlang needs to know whether names of hosts contain dots.
rabbitmq_use_longname: "{{ '.' in squall_address }}"
# The server reads this at every start. It then doesn't create the user guest, whose password everybody knows.
rabbitmq_definitions:
  vhosts:
    - name: /
  users:
    - name: "{{ squall_rabbitmq_login }}"
      password: "{{ rabbitmq_password }}"
      tags: ""
  permissions:
    - user: "{{ squall_rabbitmq_login }}"
      vhost: /
      configure: .*
      write: .*
      read: .*
rabbitmq_keys_url: https://github.com/rabbitmq/signing-keys/releases/download/3.0
rabbitmq_repository_keys:
  erlang: cloudsmith.rabbitmq-erlang.E495BB49CC4BBE5B.key
  rabbitmq: cloudsmith.rabbitmq-server.9F4587F226208342.key
