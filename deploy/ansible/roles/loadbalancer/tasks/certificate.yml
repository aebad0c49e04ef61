---
- name: Write the given certificate with its key
  squall.squall.files:
    files:
      - path: "{{ loadbalancer_certificate }}"
        content: "{{ st2web_ssl_certificate }}\n{{ st2web_ssl_certificate_key }}\n"
        mode: "0600"
  no_log: true
  notify: Reload the load balancer
  when: st2web_ssl_certificate | length > 0

- name: Issue a certificate if none is given
  when: st2web_ssl_certificate | length == 0
  vars:
    # Clients may trust only that certificate. It is of no use to them if it doesn't name the virtual address.
    loadbalancer_keeps_certificate: >-
      {{ 'other issuer' in loadbalancer_present.stdout and 'NOT match' not in loadbalancer_present.stdout
         and not loadbalancer_replace_certificate | bool }}
  block:
    # The script reads its input first, because the task fails if the pipe closes before Ansible has written to it.
    - name: Examine the present certificate
      ansible.builtin.shell:
        cmd: |
          authority=$(cat)
          [ -s {{ loadbalancer_certificate }} ] || exit 0
          openssl verify -no_check_time -trusted /dev/stdin {{ loadbalancer_certificate }} <<END || echo other issuer
          $authority
          END
          {% if loadbalancer_virtual_address %}
          openssl x509 -in {{ loadbalancer_certificate }} -noout -checkip {{ loadbalancer_virtual_address }} || true
          {% endif %}
        stdin: "{{ squall_loadbalancer_authority }}"
      register: loadbalancer_present
      changed_when: false
      check_mode: false

    - name: Write the load balancers' shared certificate with its key
      squall.squall.files:
        files:
          - path: "{{ loadbalancer_certificate }}"
            content: "{{ lookup('squall.squall.credential', squall_secrets_dir, 'loadbalancer', *loadbalancer_names) }}"
            mode: "0600"
      no_log: true
      notify: Reload the load balancer
      when: not loadbalancer_keeps_certificate

    - name: Warn of a certificate that changes with a failover
      ansible.builtin.debug:
        msg: >-
          WARNING: This load balancer keeps its own certificate, so clients may see another one after a failover. Make them
          trust {{ squall_secrets_dir }}/loadbalancer/ca.pem too, then run renew_certificates with
          -e loadbalancer_replace_certificate=true.
      when: loadbalancer_keeps_certificate and groups['loadbalancer'] | default([]) | length > 1

- name: Read the certificate without its key
  ansible.builtin.command:
    argv: [openssl, x509, -in, "{{ loadbalancer_certificate }}"]
  register: loadbalancer_public_certificate
  changed_when: false

- name: Create the directory of certificates that a node watches
  ansible.builtin.file:
    path: /etc/squall/watched-certificates
    state: directory
    mode: "0755"
  delegate_to: "{{ item }}"
  loop: "{{ (groups['squall'] | default([]))[:1] }}"
  ignore_unreachable: true

- name: Let a node warn before the certificate expires
  ansible.builtin.copy:
    content: "{{ loadbalancer_public_certificate.stdout }}\n"
    dest: /etc/squall/watched-certificates/loadbalancer-{{ inventory_hostname }}.pem
    mode: "0644"
  delegate_to: "{{ item }}"
  loop: "{{ (groups['squall'] | default([]))[:1] }}"
  ignore_unreachable: true
  when: not ansible_check_mode
