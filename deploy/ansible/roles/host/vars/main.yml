---
host_packages: "{{ group_names | select('in', host_packages_by_group) | map('extract', host_packages_by_group) | flatten | unique }}"
host_is_redhat: "{{ ansible_facts['os_family'] == 'RedHat' }}"
# MongoDB has no packages before 8.0 for Ubuntu 24.04 and Debian 13. Such a host may have them from another source.
host_has_mongodb_repository: >-
  {{ mongodb_version | string is version('8', '>=')
     or not (ansible_facts['distribution'] == 'Ubuntu' and ansible_facts['distribution_major_version'] | int >= 24
             or ansible_facts['distribution'] == 'Debian' and ansible_facts['distribution_major_version'] | int >= 13) }}
# The packages whose versions decide whether the host can have its roles.
host_servers: >-
  {{ (['mongodb-org-server'] if 'mongodb' in group_names and not mongodb_archive else [])
     + (['rabbitmq-server'] if 'rabbitmq' in group_names else [])
     + (['postgresql', 'patroni'] if 'postgresql' in group_names and squall_state.postgresql_replicated else []) }}
host_has_new_repository: >-
  {{ mongodb_repository_needs | default({}) is changed or mongodb_repository | default({}) is changed }}
host_lacks_apt: "{{ (host_python_apt | default({})).rc | default(0) != 0 }}"
host_skips_apt: "{{ ansible_check_mode and (host_lacks_apt or host_has_new_repository) }}"
# With --check, a repository that would be added isn't there.
host_skips_dnf: "{{ ansible_check_mode and rabbitmq_repositories | default({}) is changed }}"
host_packages_by_group:
  # Packs are installed with git and a virtual environment.
  squall: "{{ ['ca-certificates', 'git', 'sudo']
           + (['openssh-clients'] if host_is_redhat else ['openssh-client', 'python3-venv']) }}"
  # PyMongo is for the module mongodb_replica_set. On Red Hat, the role mongodb installs it with pip.
  mongodb: "{{ (['python3-pip', 'python3-setuptools'] if host_is_redhat else ['python3-pymongo'])
            + ['logrotate'] + ([] if mongodb_archive else ['mongodb-org-server', 'mongodb-database-tools']) }}"
  rabbitmq: [rabbitmq-server]
  postgresql: "{{ ['postgresql-server' if host_is_redhat else 'postgresql']
               + (['patroni', 'python3-etcd', 'etcd-server', 'etcd-client'] if squall_state.postgresql_replicated else []) }}"
  redis: "{{ ['redis' if host_is_redhat else 'redis-server'] }}"
  zookeeper: [zookeeperd]
  loadbalancer: "{{ [loadbalancer_program, 'openssl'] + (['keepalived'] if loadbalancer_virtual_address else []) }}"
  # Hubot needs Node.js 18. Red Hat 9 has an older one unless a stream is chosen.
  chatops: "{{ ['git', 'ca-certificates']
            + (['@nodejs:20'] if host_is_redhat and ansible_facts['distribution_major_version'] == '9' else ['nodejs', 'npm']) }}"
