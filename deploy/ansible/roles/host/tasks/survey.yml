---
- name: Survey the host
  squall.squall.survey:
    address: "{{ squall_local_address }}"
    port: "{{ squall_port }}"
  register: host_survey
  ignore_unreachable: true

- name: Combine the surveys
  ansible.builtin.set_fact:
    squall_state: >-
      {{ dict(ansible_play_hosts_all | zip(ansible_play_hosts_all | map('extract', hostvars, 'host_survey')))
         | squall.squall.installation(groups, none if squall_servers_tls in [none, ''] else squall_servers_tls | bool) }}
  run_once: true

- name: Remember the services that ran before
  ansible.builtin.set_fact:
    host_services: "{{ host_survey.found.services | default([]) }}"
