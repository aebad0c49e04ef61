---
# Version, name, port, status, owner and data directory.
postgresql_cluster: "{{ postgresql_clusters.stdout.split() }}"
postgresql_config_dir: "{{ '/var/lib/pgsql/data' if ansible_facts['os_family'] == 'RedHat'
                        else '/etc/postgresql/' ~ postgresql_cluster[:2] | join('/') }}"
postgresql_admission: "{{ 'hostssl' if squall_tls_stage == 'required' else 'host' }} {{ postgresql_database }} {{ postgresql_user }} all scram-sha-256"
postgresql_certificate:
  path: "{{ squall_servers_dir }}/postgresql.pem"
  content: "{{ squall_server_certificate }}"
  owner: postgres
  mode: "0600"

postgresql_is_member: "{{ inventory_hostname in squall_state.with_patroni }}"
# In a new installation, the first host creates the database.
postgresql_has_data: "{{ inventory_hostname in (squall_state.with_databases or squall_state.with_patroni or groups['postgresql'][:1]) }}"
postgresql_etcd_urls: >-
  {{ dict(groups['postgresql'] | zip(groups['postgresql'] | map('extract', squall_addresses)
     | map('regex_replace', '^(.+)$', 'https://\1:' ~ etcd_port))) }}
postgresql_patroni_settings:
  # Patroni's shortest lease. It must cover one loop and two retries.
  ttl: 20
  loop_wait: 2
  retry_timeout: 9
  # No commit succeeds before a standby has it, and only that standby can be promoted.
  synchronous_mode: true
  synchronous_mode_strict: true
  # Without etcd, the primary stays as long as it reaches all standbys.
  failsafe_mode: true
  # A primary whose server has crashed gets this many seconds to recover.
  master_start_timeout: 20
  postgresql:
    # A former primary that can't be rewound copies the database again.
    remove_data_directory_on_rewind_failure: true
    parameters:
      # Patroni drops the replication slot of an absent standby, so the first applies to it. The second applies to a
      # standby that is present, but stuck.
      wal_keep_size: "{{ postgresql_standby_wal_size }}"
      max_slot_wal_keep_size: "{{ postgresql_standby_wal_size }}"
      # Milliseconds. To enforce that limit, a checkpoint waits for the standby's connection to close. If the standby has
      # stopped reading, only this timeout closes it.
      tcp_user_timeout: 60000
