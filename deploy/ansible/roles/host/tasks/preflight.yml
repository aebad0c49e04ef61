---
- name: Gather the facts that select the servers' packages
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", distribution, platform]

- name: Look up the versions of the servers
  squall.squall.package_versions:
    names: "{{ host_servers }}"
  register: host_server_versions
  when: host_servers | length > 0

- name: Describe the system
  ansible.builtin.set_fact:
    host_system:
      name: "{{ inventory_hostname }}"
      groups: "{{ group_names }}"
      os_family: "{{ ansible_facts['os_family'] }}"
      system: "{{ ansible_facts['distribution'] }} {{ ansible_facts['distribution_version'] }}"
      architecture: "{{ ansible_facts['architecture'] }}"
      kernel: "{{ ansible_facts['kernel'] }}"
      packages: "{{ host_server_versions.packages | default({}) }}"
      mongodb_archive: "{{ mongodb_archive }}"
      mongodb_version: "{{ mongodb_version }}"
      has_mongodb_repository: "{{ 'mongodb' in group_names and host_has_mongodb_repository }}"
      rabbitmq_version: "{{ rabbitmq_version }}"
      postgresql_version: "{{ host_survey.found.postgresql_version }}"
      replicates_postgresql: "{{ squall_state.postgresql_replicated }}"
      has_patroni: "{{ host_survey.found.has_patroni }}"

- name: Check that the servers can run on these systems
  ansible.builtin.assert:
    that: host_obstacles | length == 0
    fail_msg: "Nothing was changed. {{ host_obstacles | join(' ') }}"
    quiet: true
  vars:
    host_obstacles: "{{ ansible_play_hosts | map('extract', hostvars, 'host_system') | squall.squall.unsupported }}"
  run_once: true

- name: Warn of a Patroni without the failsafe mode
  ansible.builtin.debug:
    msg: >-
      WARNING: Patroni {{ host_patroni_version }} has no failsafe mode, so PostgreSQL fails over whenever etcd
      stops on the primary's host. Install Patroni 3.0 or newer, for example from apt.postgresql.org.
  vars:
    host_patroni_version: "{{ host_system.packages.patroni.installed or host_system.packages.patroni.available }}"
  register: host_patroni_warning
  when:
    - "'patroni' in host_servers"
    - host_patroni_version | string | length > 0 and host_patroni_version | string is version('3', '<')
