---
- name: Find the interface of the virtual address
  ansible.builtin.command: ip -json route show match {{ loadbalancer_virtual_address }} scope link
  register: loadbalancer_routes
  changed_when: false
  failed_when: loadbalancer_routes.rc != 0 or loadbalancer_routes.stdout | from_json | length == 0
  check_mode: false
  when: not loadbalancer_interface

- name: Configure keepalived
  squall.squall.files:
    files:
      - path: "{{ loadbalancer_check }}"
        content: |
          #!/bin/sh
          # Written by Ansible.
          exec /usr/bin/systemctl is-active --quiet {{ loadbalancer_program }}
        mode: "0755"
      - path: /etc/keepalived/keepalived.conf
        content: "{{ lookup('ansible.builtin.template', 'keepalived.conf.j2') }}"
    read_by: keepalived
  register: loadbalancer_keepalived_files

- name: Start keepalived, or apply changes to one host after the other
  ansible.builtin.systemd_service:
    name: keepalived
    state: "{{ 'restarted' if loadbalancer_keepalived_files.outdated else 'started' }}"
    enabled: true
  throttle: 1
