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

- name: Check that the certificate names the virtual address
  ansible.builtin.command: openssl x509 -in {{ loadbalancer_certificate }} -noout -checkip {{ loadbalancer_virtual_address }}
  register: loadbalancer_named
  changed_when: false
  failed_when: false
  check_mode: false
  when: st2web_ssl_certificate | length == 0 and loadbalancer_virtual_address | length > 0

- name: Sign a certificate if none is given
  ansible.builtin.shell: |
    set -e
    umask 077
    cd "$(mktemp -d)"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj '/CN={{ squall_address }}' \
        -addext 'subjectAltName={{ loadbalancer_names | join(',') }}' \
        -keyout key.pem -out cert.pem
    cat cert.pem key.pem > {{ loadbalancer_certificate }}
    rm -r "$PWD"
  args:
    creates: "{{ omit if 'NOT match' in loadbalancer_named.stdout | default('') else loadbalancer_certificate }}"
  when: st2web_ssl_certificate | length == 0
  notify: Reload the load balancer
