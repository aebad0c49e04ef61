---
# Patroni forgets a member by itself.
- name: Remove the member from etcd
  squall.squall.etcd_member:
    name: "{{ node }}"
    peer_url: https://{{ squall_addresses[node] }}:{{ etcd_peer_port }}
    endpoints: "{{ postgresql_etcd_urls }}"
    state: absent
  run_once: true
