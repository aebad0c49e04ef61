---
# Gives every node a new certificate of the same authority, and the load balancer the one of the variables. Both notice
# it without a restart.
- name: Check the hosts
  ansible.builtin.import_playbook: preflight.yml
  vars:
    squall_operation: renew_certificates
    squall_more_groups: [loadbalancer]

- name: Renew the nodes' certificates
  hosts: squall
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Renew the certificate
      ansible.builtin.include_role:
        name: squall.squall.node
        tasks_from: certificate
      vars:
        squall_renew_certificates: true

- name: Renew the load balancer's certificate
  hosts: loadbalancer
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Renew the certificate
      ansible.builtin.include_role:
        name: squall.squall.loadbalancer
        tasks_from: certificate
