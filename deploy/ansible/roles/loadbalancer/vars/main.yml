---
loadbalancer_certificate: /etc/ssl/squall.pem
loadbalancer_config: "{{ '/etc/haproxy/haproxy.cfg' if loadbalancer_program == 'haproxy' else '/etc/nginx/conf.d/squall.conf' }}"
# nginx can only check its whole configuration, which it does before it reloads.
loadbalancer_validate: "{{ 'haproxy -c -f %s' if loadbalancer_program == 'haproxy' else '' }}"
# The host's address and the one that users type, as a certificate names them.
loadbalancer_hosts: "{{ [squall_address, loadbalancer_url | urlsplit('hostname'), loadbalancer_virtual_address] | select | unique }}"
loadbalancer_names: >-
  {{ (loadbalancer_hosts | select('match', '^[0-9.]+$') | map('regex_replace', '^', 'IP:') | list)
     + (loadbalancer_hosts | reject('match', '^[0-9.]+$') | map('regex_replace', '^', 'DNS:') | list) }}
# Without it, SELinux only allows connections to a few ports.
loadbalancer_selinux_boolean: "{{ 'haproxy_connect_any' if loadbalancer_program == 'haproxy' else 'httpd_can_network_connect' }}"
