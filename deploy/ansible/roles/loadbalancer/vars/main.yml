---
loadbalancer_certificate: /etc/ssl/squall.pem
loadbalancer_config: "{{ '/etc/haproxy/haproxy.cfg' if loadbalancer_program == 'haproxy' else '/etc/nginx/conf.d/squall.conf' }}"
# nginx can only check its whole configuration, which it does before it reloads.
loadbalancer_validate: "{{ 'haproxy -c -f %s' if loadbalancer_program == 'haproxy' else '' }}"
# All load balancers present one certificate, which names every address at which clients reach them.
loadbalancer_names: >-
  {{ ([loadbalancer_url | urlsplit('hostname'), loadbalancer_virtual_address, squall_address]
      + groups['loadbalancer'] | default([]) | map('extract', squall_addresses) | list) | select | map('lower') | unique | list }}
# Without it, SELinux only allows connections to a few ports.
loadbalancer_selinux_boolean: "{{ 'haproxy_connect_any' if loadbalancer_program == 'haproxy' else 'httpd_can_network_connect' }}"
# SELinux lets keepalived's checks call systemctl only from a script in this directory.
loadbalancer_check: /usr/libexec/keepalived/squall-check-balancer
