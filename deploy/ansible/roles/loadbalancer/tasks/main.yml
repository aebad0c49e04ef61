---
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

- name: Write the certificate
  ansible.builtin.include_tasks: certificate.yml

- name: Configure the load balancer
  squall.squall.files:
    files:
      - path: "{{ loadbalancer_config }}"
        content: "{{ lookup('ansible.builtin.template', loadbalancer_program ~ '.j2') }}"
        validate: "{{ loadbalancer_validate }}"
  notify: Reload the load balancer

# It answers on port 80, where the redirect belongs.
- name: Remove the example site of Debian's nginx
  ansible.builtin.file:
    path: /etc/nginx/sites-enabled/default
    state: absent
  when: loadbalancer_program == 'nginx'
  notify: Reload the load balancer

- name: Configure SELinux
  ansible.builtin.include_tasks: selinux.yml
  when: (ansible_facts['selinux'] | default({})).status | default('') == 'enabled'

- name: Start the load balancer
  ansible.builtin.systemd_service:
    name: "{{ loadbalancer_program }}"
    state: started
    enabled: true

- name: Share a virtual address
  ansible.builtin.include_tasks: virtual_address.yml
  when: loadbalancer_virtual_address | length > 0
