---
- name: Configure etcd
  squall.squall.files:
    files:
      - path: "{{ squall_servers_dir }}/etcd.pem"
        content: "{{ squall_server_certificate }}"
        owner: etcd
        mode: "0600"
      - path: /etc/default/etcd
        content: "{{ lookup('ansible.builtin.template', 'etcd.env.j2') }}"
      - path: /etc/systemd/system/etcd.service.d/squall.conf
        content: "{{ lookup('ansible.builtin.template', 'etcd.service.j2') }}"
    read_by: etcd
  no_log: true
  register: postgresql_etcd_files

# A member isn't ready before a majority runs.
- name: Start the members of etcd, except for those that have yet to join
  ansible.builtin.systemd_service:
    name: etcd
    state: "{{ 'started' if host_survey.found.has_etcd_data or not squall_state.with_patroni else omit }}"
    enabled: true
    no_block: true
    daemon_reload: "{{ postgresql_etcd_files is changed }}"

- name: Let new members join etcd, and wait for all
  squall.squall.etcd_member: &member
    name: "{{ inventory_hostname }}"
    peer_url: https://{{ squall_address }}:{{ etcd_peer_port }}
    endpoints: "{{ postgresql_etcd_urls }}"
    founding: "{{ not squall_state.with_patroni }}"
  throttle: 1

- name: Apply changes to running members of etcd, one after the other
  squall.squall.etcd_member:
    <<: *member
    state: restarted
  throttle: 1
  when: postgresql_etcd_files.outdated
