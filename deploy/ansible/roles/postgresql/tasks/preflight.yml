---
- name: Look up Patroni's version
  ansible.builtin.command: apt-cache policy patroni
  environment:
    LC_ALL: C
  register: postgresql_patroni_policy
  changed_when: false
  check_mode: false

- name: Warn of a Patroni without the failsafe mode
  ansible.builtin.debug:
    msg: >-
      WARNING: Patroni {{ postgresql_patroni_versions[0] }} has no failsafe mode, so PostgreSQL fails over whenever etcd
      stops on the primary's host. Install Patroni 3.0 or newer, for example from apt.postgresql.org.
  vars:
    postgresql_patroni_versions: "{{ postgresql_patroni_policy.stdout | regex_findall('(?:Installed|Candidate): ([0-9.]+)') }}"
  register: postgresql_patroni_warning
  when: postgresql_patroni_versions | length > 0 and postgresql_patroni_versions[0] is version('3', '<')
