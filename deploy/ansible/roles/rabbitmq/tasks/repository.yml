---
# Red Hat and its rebuilds have no RabbitMQ. Its makers have a repository for the server, and one for Erlang.
- name: Add RabbitMQ's repositories
  ansible.builtin.yum_repository:
    file: rabbitmq
    name: rabbitmq-{{ item.name }}
    description: RabbitMQ ({{ item.name }})
    baseurl:
      - https://yum1.rabbitmq.com/{{ item.project }}/el/{{ ansible_facts['distribution_major_version'] }}/{{ item.architecture }}
      - https://yum2.rabbitmq.com/{{ item.project }}/el/{{ ansible_facts['distribution_major_version'] }}/{{ item.architecture }}
    gpgkey:
      - "{{ rabbitmq_keys_url }}/{{ rabbitmq_repository_keys[item.project] }}"
      - "{{ rabbitmq_keys_url }}/rabbitmq-release-signing-key.asc"
    # A host that joins later must run the series of the others.
    includepkgs: "{{ ['rabbitmq-server-' ~ rabbitmq_version ~ '.*'] if item.project == 'rabbitmq' else omit }}"
    gpgcheck: true
    repo_gpgcheck: true
  loop:
    - { name: erlang, project: erlang, architecture: $basearch }
    - { name: erlang-noarch, project: erlang, architecture: noarch }
    - { name: server, project: rabbitmq, architecture: $basearch }
    - { name: server-noarch, project: rabbitmq, architecture: noarch }
  register: rabbitmq_repositories
