---
- name: Create the replica set and its users
  squall.squall.mongodb_replica_set:
    name: "{{ mongodb_replica_set }}"
    members: "{{ groups['mongodb'] | map('extract', squall_addresses) | product([mongodb_port]) | map('join', ':') }}"
    port: "{{ mongodb_port }}"
    admin_password: "{{ mongodb_admin_password }}"
    user: "{{ mongodb_user }}"
    password: "{{ mongodb_password }}"
    interim_user: "{{ mongodb_user ~ squall_interim_suffix }}"
    interim: "{{ 'absent' if mongodb_deletes_interim_user | default(false) else 'use' if squall_uses_interim_users | bool else 'ignore' }}"
    database: "{{ mongodb_database }}"
    election_timeout: "{{ mongodb_election_timeout }}"
  register: mongodb_replica_set_state
  run_once: true

- name: Remember which user has the password
  ansible.builtin.set_fact:
    mongodb_uses_interim_user: "{{ mongodb_replica_set_state.uses_interim_user | default(false) }}"
    mongodb_has_interim_user: "{{ mongodb_replica_set_state.has_interim_user | default(false) }}"
