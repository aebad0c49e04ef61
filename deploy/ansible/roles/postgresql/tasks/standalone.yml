---
- name: Write the server's certificate
  squall.squall.files:
    files: ["{{ postgresql_certificate }}"]
  no_log: true
  when: squall_tls_stage != 'off'

- name: Configure the server and admit the nodes
  ansible.builtin.blockinfile:
    path: "{{ postgresql_config_dir }}/{{ item.file }}"
    block: "{{ item.block }}"
  loop:
    - file: postgresql.conf
      block: |
        listen_addresses = '{{ "*" if squall_listen_address == "0.0.0.0" else squall_listen_address }}'
        port = {{ postgresql_port }}
        password_encryption = 'scram-sha-256'
        {% if squall_tls_stage != 'off' %}
        ssl = on
        ssl_cert_file = '{{ squall_servers_dir }}/postgresql.pem'
        ssl_key_file = '{{ squall_servers_dir }}/postgresql.pem'
        {% endif %}
    - file: pg_hba.conf
      block: "{{ postgresql_admission }}"
  loop_control:
    label: "{{ item.file }}"

- name: Start the server when the machine starts
  ansible.builtin.systemd_service:
    name: postgresql
    state: started
    enabled: true
    daemon_reload: true

- name: Apply changes, with a restart only if they need one
  ansible.builtin.shell: |
    set -eu
    unit={{ 'postgresql' if ansible_facts['os_family'] == 'RedHat' else 'postgresql@' ~ postgresql_cluster[:2] | join('-') }}
    systemctl reload-or-restart "$unit"
    unapplied=$(runuser -u postgres -- psql --no-psqlrc --port {{ postgresql_port }} -Atc \
      'SELECT count(error) FROM pg_file_settings') || true
    [ "$unapplied" = 0 ] || { systemctl restart "$unit" && echo restarted; }
  register: postgresql_applied
  changed_when: "'restarted' in postgresql_applied.stdout | default('')"

- name: Create the users and the database
  ansible.builtin.import_tasks: database.yml
