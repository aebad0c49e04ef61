---
# Every variable of the collection, as in the table of docs/operations/ansible.md. Those that begin with st2 mean the same as in
# StackStorm's playbooks.

# Directory on the controller for the passwords and the certificate authority that the playbooks create. Keep it secret,
# for example with `ansible-vault encrypt`, or set the passwords below in a vault.
squall_secrets_dir: "{{ inventory_dir }}/secrets"
# Directory on the controller for backups.
squall_backup_dir: "{{ inventory_dir }}/backups"
# With false, or before Squall 0.2.0, a cluster is backed up with pg_dump and mongodump instead of `squall backup`.
squall_backup_archive: false
# Longest time in seconds for one task. The second applies to those that wait for actions or members, or copy the data.
squall_task_timeout: 1800
squall_long_task_timeout: 86400

# --- Packages -------------------------------------------------------------------------------------------------------
# present (keep what is installed), latest (upgrade in every run), or a version such as 0.2.0.
squall_version: present
# The playbook `upgrade` sets this: present then means latest.
squall_upgrade: false
# Directory on the controller with the packages of `make dist`. Without it, the hosts' own repositories have them.
squall_packages_dir: ""

# --- Nodes (group squall) -------------------------------------------------------------------------------------------
# Keys of squall.toml by section: { runners: { max_concurrent: 100 } }. They replace those that the role sets.
squall_config: {}
# Pools whose actions and sensors a node runs. Set it for hosts or groups.
squall_pools: [default]
squall_node_name: "{{ inventory_hostname }}"
# The address at which the other hosts reach this one.
squall_address: "{{ ansible_host | default(inventory_hostname) }}"
# The addresses of all hosts by name.
squall_addresses: "{{ groups['all'] | squall.squall.addresses(hostvars) }}"
# The IP address on which a host's node, MongoDB, RabbitMQ, PostgreSQL, Patroni and etcd accept connections.
squall_listen_address: 0.0.0.0
# TLS to MongoDB, RabbitMQ and PostgreSQL. With null, new installations use it, and existing ones stay as they are.
squall_servers_tls: null
# The port for the API, the event stream and logins, and the one for other nodes.
squall_port: 8080
squall_cluster_port: 7300
# Longest time in seconds until a started node must be ready.
squall_start_timeout: 120
# Longest time in seconds until each server must have all its members, at the end of a playbook.
squall_members_timeout: 300

# An administrator. Without a password, the node creates the user st2admin with the password in
# /var/lib/squall/admin-password.
st2_auth_username: st2admin
st2_auth_password: ""
# More users, with the hashes of their passwords: { ana: $2y$... }. Null removes a user.
squall_users: {}
# Write the login to ~/.st2/config of the user that Ansible works as.
st2_save_credentials: true
# The user that actions run as, whether it may use sudo, and its key for remote actions, which is created.
st2_system_user: stanley
st2_system_user_in_sudoers: true
st2_ssh_key_file: "/home/{{ st2_system_user }}/.ssh/{{ st2_system_user }}_rsa"
# Roles: { roles: [...], assignments: [...], mappings: [...], teams: [...] }, each as in the definition files.
# true applies st2_rbac, and false keeps RBAC off. Without either, `st2 rbac enable` turns it on.
st2_rbac_enable: null
st2_rbac: {}
# Logins with LDAP: { backend_kwargs: { host: ..., bind_dn: ..., bind_password: ..., base_ou: ..., group_dns: [...] } }.
st2_ldap_enable: false
st2_ldap: {}
# Packs to install: names from the index, addresses of repositories, or file:///... on the first node.
st2_packs: []
# Configurations and overrides, by pack. The nodes apply changes without a restart. With null, Ansible doesn't manage them.
squall_pack_configs: null
squall_pack_overrides: null

# --- MongoDB (group mongodb) ----------------------------------------------------------------------------------------
# MongoDB has no packages of 7.0 for Ubuntu 24.04. Set it if the members run different distributions.
mongodb_version: >-
  {{ '8.0' if ansible_facts['distribution'] == 'Ubuntu' and ansible_facts['distribution_major_version'] | int >= 24 else '7.0' }}
# A tar archive with bin/mongod, on the controller or as URL, for hosts that don't reach MongoDB's repository.
mongodb_archive: ""
mongodb_port: 27017
# Seconds without a primary until the members elect another.
mongodb_election_timeout: 3
mongodb_replica_set: squall
mongodb_database: squall
mongodb_user: squall
mongodb_password: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/mongodb', length=32, chars=['ascii_letters', 'digits']) }}"
# The password of the user admin, with which the playbooks administer the replica set.
mongodb_admin_password: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/mongodb-admin', length=32, chars=['ascii_letters', 'digits']) }}"
# The secret that the members share.
mongodb_key: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/mongodb-key', length=512, chars=['ascii_letters', 'digits']) }}"

# --- RabbitMQ (group rabbitmq) --------------------------------------------------------------------------------------
# Release series on Red Hat, whose hosts install from RabbitMQ's repositories.
rabbitmq_version: "4.2"
rabbitmq_port: 5672
rabbitmq_tls_port: 5671
rabbitmq_plugins: []
rabbitmq_user: squall
rabbitmq_password: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/rabbitmq', length=32, chars=['ascii_letters', 'digits']) }}"
# The secret that the members share.
rabbitmq_cookie: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/rabbitmq-cookie', length=32, chars=['ascii_letters', 'digits']) }}"

# --- PostgreSQL (group postgresql) ----------------------------------------------------------------------------------
postgresql_port: 5432
postgresql_database: squall
postgresql_user: squall
postgresql_password: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/postgresql', length=32, chars=['ascii_letters', 'digits']) }}"
# The rest applies to three or more hosts, which Patroni manages.
postgresql_replication_password: >-
  {{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/postgresql-replication', length=32, chars=['ascii_letters', 'digits']) }}
# The write-ahead log that the primary keeps for standbys. One that falls further behind copies the database again.
postgresql_standby_wal_size: 2GB
patroni_port: 8008
# Longest time in seconds until a new standby must have copied the database.
patroni_start_timeout: 600
etcd_port: 2379
etcd_peer_port: 2380
# Serves only etcd's health and metrics, without TLS. The nodes check the members there.
etcd_health_port: 2381

# --- Redis or ZooKeeper (groups redis, zookeeper) -------------------------------------------------------------------
# Only needed if the nodes shall not decide about concurrency policies themselves.
redis_port: 6379
redis_password: "{{ lookup('ansible.builtin.password', squall_secrets_dir ~ '/redis', length=32, chars=['ascii_letters', 'digits']) }}"
zookeeper_port: 2181

# --- Load balancer (group loadbalancer) -----------------------------------------------------------------------------
# haproxy or nginx.
loadbalancer_program: haproxy
loadbalancer_https_port: 443
# Requests here are redirected to the port above.
loadbalancer_http_port: 80
# A free IPv4 address in the load balancers' network, which keepalived gives to one that works.
loadbalancer_virtual_address: ""
# Its interface, by default that of its network, and a number that no other VRRP group there has.
loadbalancer_interface: ""
loadbalancer_router_id: 83
# The address that users type, for links to the web UI.
loadbalancer_url: >-
  https://{{ loadbalancer_virtual_address
  or (squall_address if 'loadbalancer' in group_names
  else squall_addresses[groups['loadbalancer'] | default(groups['squall'], true) | first])
  }}{{ '' if loadbalancer_https_port == 443 else ':' ~ loadbalancer_https_port }}
# The certificate with its chain, and its key, as texts. Without them, an authority in squall_secrets_dir issues one.
st2web_ssl_certificate: ""
st2web_ssl_certificate_key: ""
# Replace a certificate that this authority didn't issue, such as the self-signed one of releases before 0.4.0.
loadbalancer_replace_certificate: false

# --- Chat bot (group chatops) ---------------------------------------------------------------------------------------
# The bot's API key. Without one, the playbook creates it.
st2chatops_st2_api_key: ""
# latest, a version of hubot-stackstorm such as 0.13.0, or the address of its package.
st2chatops_version: latest
# slack, shell, or what follows hubot- in the name of an npm package with an adapter for Hubot 13.
st2chatops_hubot_adapter: slack
# Settings of the adapter and the bot: { HUBOT_SLACK_BOT_TOKEN: xoxb-..., HUBOT_SLACK_APP_TOKEN: xapp-... }.
st2chatops_config: {}
# More npm packages, or other versions or addresses of the bot's own: { hubot: file:/srv/hubot.tgz }.
chatops_packages: {}
# The address at which the bot reaches Squall. Without a load balancer, the bot must be on the node's host.
st2chatops_url: >-
  {{ loadbalancer_url if groups['loadbalancer'] | default([]) else 'http://127.0.0.1:' ~ squall_port }}

# --- Shared by the roles; not settings ------------------------------------------------------------------------------
squall_servers_dir: /etc/squall-servers
squall_server_certificate: "{{ lookup('squall.squall.credential', squall_secrets_dir, 'server', squall_address) }}"
squall_loadbalancer_authority: "{{ lookup('squall.squall.credential', squall_secrets_dir, 'loadbalancer_authority') }}"
# The hosts that are still in the inventory, but leave their clusters in this run.
squall_removed_hosts: []
# off, switching, preferred or required.
squall_tls_stage: "{{ squall_state.tls }}"
# The address at which a host reaches its own node.
squall_local_address: "{{ squall_listen_address if squall_listen_address != '0.0.0.0' and groups['loadbalancer'] | default([]) else '127.0.0.1' }}"
# Keeps a node from starting while dumps are half restored.
squall_restore_guard: /etc/systemd/system/squall.service.d/restore-incomplete.conf

# While a cluster's passwords for MongoDB or RabbitMQ change, its nodes log in as interim users.
squall_interim_suffix: -interim
squall_uses_interim_users: "{{ groups['squall'] | default([]) | length > 1 and squall_state.ready | default([]) | length > 0 }}"
squall_mongodb_login: >-
  {{ mongodb_user ~ (squall_interim_suffix if hostvars[groups['mongodb'][0]].mongodb_uses_interim_user | default(false) else '') }}
squall_rabbitmq_login: >-
  {{ rabbitmq_user ~ (squall_interim_suffix if hostvars[groups['rabbitmq'][0]].rabbitmq_uses_interim_user | default(false) else '') }}
