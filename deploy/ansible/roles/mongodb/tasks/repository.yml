---
- name: Install what the repository's key needs
  ansible.builtin.apt:
    name: [ca-certificates, python3-debian]
    install_recommends: false
    update_cache: true
    cache_valid_time: 3600
  register: mongodb_repository_needs
  when: ansible_facts['os_family'] == 'Debian'

- name: Add MongoDB's repository
  ansible.builtin.deb822_repository:
    name: mongodb-org
    uris: https://repo.mongodb.org/apt/{{ ansible_facts['distribution'] | lower }}
    suites: "{{ ansible_facts['distribution_release'] }}/mongodb-org/{{ mongodb_version }}"
    components: "{{ 'multiverse' if ansible_facts['distribution'] == 'Ubuntu' else 'main' }}"
    signed_by: https://www.mongodb.org/static/pgp/server-{{ mongodb_version }}.asc
  register: mongodb_repository
  when: ansible_facts['os_family'] == 'Debian' and not (ansible_check_mode and mongodb_repository_needs is changed)

- name: Add MongoDB's repository
  ansible.builtin.yum_repository:
    name: mongodb-org
    description: MongoDB
    baseurl: https://repo.mongodb.org/yum/redhat/{{ ansible_facts['distribution_major_version'] }}/mongodb-org/{{ mongodb_version }}/$basearch/
    gpgkey: https://www.mongodb.org/static/pgp/server-{{ mongodb_version }}.asc
    gpgcheck: true
  when: ansible_facts['os_family'] == 'RedHat'
