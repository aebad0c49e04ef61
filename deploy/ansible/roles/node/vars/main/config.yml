---
# A node that shares servers with others. A single box has everything embedded.
node_in_cluster: "{{ groups['mongodb'] | default([]) | length > 0 or groups['squall'] | length > 1 }}"
node_balancers: "{{ groups['loadbalancer'] | default([]) | map('extract', squall_addresses) | list }}"
# Their IP addresses, without the interface that follows a link-local one.
node_proxies: >-
  {{ node_balancer_addresses.stdout_lines | default([]) | map('split') | map('first') | map('regex_replace', '%.*', '')
     | unique | sort }}
# The first nodes, through which the others find the cluster. Later ones don't change the configuration of these.
node_peers: "{{ groups['squall'][:3] | map('extract', squall_addresses) | product([squall_cluster_port]) | map('join', ':') | list }}"
node_mongodb: "{{ groups['mongodb'] | default([]) | map('extract', squall_addresses) | product([mongodb_port]) | map('join', ':') | list }}"
node_rabbitmq: "{{ groups['rabbitmq'] | default([]) | map('extract', squall_addresses) | product([node_rabbitmq_port]) | map('join', ':') | list }}"
node_rabbitmq_port: "{{ rabbitmq_tls_port if node_uses_tls else rabbitmq_port }}"
node_postgresql: >-
  {{ (groups['postgresql'] if squall_state.postgresql_replicated else (groups['postgresql'] | default(groups['squall']))[:1])
     | map('extract', squall_addresses) | product([postgresql_port]) | map('join', ':') | list }}
node_uses_tls: "{{ node_in_cluster and squall_tls_stage != 'off' }}"
node_data_dir: /var/lib/squall
node_config_dir: /etc/squall

node_config: >-
  {{ node_config_common
     | combine(node_config_proxied if node_proxies else {}, recursive=true)
     | combine(node_config_ldap if st2_ldap_enable else {}, recursive=true)
     | combine(node_config_cluster if node_in_cluster else {}, recursive=true)
     | combine(node_config_bootstrap if node_in_cluster else {}, recursive=true)
     | combine(node_config_tls if node_uses_tls else {}, recursive=true)
     | combine(node_config_etcd if node_checks_etcd else {}, recursive=true)
     | combine(node_config_coordinator, recursive=true)
     | combine({} if squall_pack_configs is none else {'content': {'configs_dir': node_config_dir ~ '/configs'}}, recursive=true)
     | combine({} if squall_pack_overrides is none else {'content': {'overrides_dir': node_config_dir ~ '/overrides'}}, recursive=true)
     | combine({} if squall_pools == ['default'] else {'runners': {'pools': squall_pools}}, recursive=true)
     | combine({} if st2_rbac_enable is none else {'rbac': {'enable': st2_rbac_enable | bool}}, recursive=true)
     | combine(squall_config, recursive=true) }}

node_config_common:
  system:
    user: "{{ st2_system_user }}"
  runners:
    python_user: "{{ st2_system_user }}"
  ssh:
    key_file: "{{ st2_ssh_key_file }}"
  garbage_collector:
    action_executions_ttl: 90d
    trigger_instances_ttl: 90d
    rule_enforcements_ttl: 90d

# One port for the load balancer, and StackStorm's three for clients on the host itself.
node_config_proxied:
  listen:
    combined: "{{ squall_listen_address }}:{{ squall_port }}"
    auth: 127.0.0.1:9100
    api: 127.0.0.1:9101
    stream: 127.0.0.1:9102
  node:
    # Longer than the load balancer takes to notice that the node stops.
    stop_delay: 3s
  auth:
    trusted_proxies: "{{ node_proxies + ['127.0.0.1'] }}"
  api:
    web_url: "{{ loadbalancer_url }}"

node_config_cluster:
  node:
    name: "{{ squall_node_name }}"
  cluster:
    listen: "{{ squall_listen_address }}:{{ squall_cluster_port }}"
    advertise: "{{ squall_address }}:{{ squall_cluster_port }}"
    peers: "{{ node_peers }}"
    ca_file: "{{ node_config_dir }}/ca.pem"
    cert_file: "{{ node_config_dir }}/cert.pem"
    key_file: "{{ node_config_dir }}/key.pem"
  store:
    url: mongodb://{{ node_mongodb | join(',') }}/?replicaSet={{ mongodb_replica_set }}
    database: "{{ mongodb_database }}"
    username: "{{ squall_mongodb_login }}"
    password_file: "{{ node_config_dir }}/mongodb-password"
  bus:
    urls: "{{ ['amqps://' if node_uses_tls else 'amqp://'] | product(node_rabbitmq) | map('join') | list }}"
    username: "{{ squall_rabbitmq_login }}"
    password_file: "{{ node_config_dir }}/rabbitmq-password"
  workflow:
    url: postgres://{{ node_postgresql | join(',') }}/{{ postgresql_database }}
    username: "{{ postgresql_user }}"
    password_file: "{{ node_config_dir }}/postgresql-password"

# Only for the servers in the inventory: others have another authority.
node_sections: { mongodb: store, rabbitmq: bus, postgresql: workflow }
node_config_tls: >-
  {{ dict(groups | dict2items | selectattr('value') | map(attribute='key') | select('in', node_sections) | sort
     | map('extract', node_sections) | product([{'tls': {'ca_file': squall_servers_dir ~ '/ca.pem'}}])) }}

# Earlier releases reject the key, and `upgrade` doesn't configure etcd.
node_checks_etcd: >-
  {{ squall_state.postgresql_replicated and node_version.stdout | regex_search('[0-9]+[.][0-9]+[.][0-9]+') is version('0.4.0', '>=')
     and (squall_state.etcd_serves_health or hostvars[groups['postgresql'][0]].postgresql_etcd_files is defined) }}
node_config_etcd:
  workflow:
    etcd_urls: >-
      {{ ['http://'] | product(groups['postgresql'] | default([]) | map('extract', squall_addresses), [':' ~ etcd_health_port])
         | map('join') | list }}

# Ansible before 2.19 would make a text of the number if it were a template of its own.
node_config_bootstrap: "{{ {'cluster': {'bootstrap_expect': node_peers | length}} }}"

node_config_coordinator: "{{ node_config_redis if groups['redis'] | default([]) else node_config_zookeeper if groups['zookeeper'] | default([]) else {} }}"
node_config_redis:
  coordinator:
    backend: redis
    url: redis://{{ squall_addresses[groups['redis'] | default(groups['squall']) | first] }}:{{ redis_port }}
    password_file: "{{ node_config_dir }}/redis-password"
node_config_zookeeper:
  coordinator:
    backend: zookeeper
    url: zookeeper://{{ groups['zookeeper'] | default([]) | map('extract', squall_addresses) | product([zookeeper_port]) | map('join', ':') | join(',') }}

# StackStorm's backend_kwargs and their names in [auth.ldap].
node_ldap: "{{ st2_ldap.backend_kwargs | default({}) }}"
node_config_ldap:
  auth:
    backend: ldap
    ldap: >-
      {{ node_ldap | dict2items | rejectattr('key', 'in', ['host', 'use_ssl', 'use_tls', 'cacert']) | items2dict
         | combine({'hosts': [node_ldap.host] if node_ldap.host is defined else node_ldap.hosts | default([])})
         | combine({'tls': 'ldaps' if node_ldap.use_ssl | default(false) else 'starttls' if node_ldap.use_tls | default(false) else 'none'})
         | combine({'ca_file': node_ldap.cacert} if node_ldap.cacert is defined else {}) }}

# The passwords of the servers in the inventory.
node_password_files: "{{ ['mongodb', 'rabbitmq', 'postgresql', 'redis'] | select('in', groups) | map('extract', node_password_file) | list }}"
node_password_file:
  mongodb:
    path: "{{ node_config_dir }}/mongodb-password"
    content: "{{ mongodb_password }}"
    mode: "0600"
  rabbitmq:
    path: "{{ node_config_dir }}/rabbitmq-password"
    content: "{{ rabbitmq_password }}"
    mode: "0600"
  postgresql:
    path: "{{ node_config_dir }}/postgresql-password"
    content: "{{ postgresql_password }}"
    mode: "0600"
  redis:
    path: "{{ node_config_dir }}/redis-password"
    content: "{{ redis_password }}"
    mode: "0600"

# A running node notices new certificates, but none of these.
node_files_read_at_start: "{{ ['/usr/bin/squall', node_config_dir ~ '/squall.toml'] + node_password_files | map(attribute='path') | list }}"

node_rbac_files: "{{ st2_rbac | squall.squall.definition_files(node_data_dir ~ '/rbac') }}"
