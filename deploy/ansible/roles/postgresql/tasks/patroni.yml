---
# Patroni takes over the server that has the data, and copies it to the other hosts.
- name: Take the server away from the distribution's service
  ansible.builtin.shell: |
    set -eu
    echo manual >{{ postgresql_config_dir | quote }}/start.conf
    systemctl disable --now postgresql
    systemctl stop postgresql@{{ postgresql_cluster[:2] | join('-') }}
    {% if not postgresql_has_data %}
    data={{ postgresql_cluster[5] | quote }}
    [ ! -e "$data/PG_VERSION" ] || mv "$data" "$data.unused-$(date +%s)"
    {% endif %}
  changed_when: true
  when: not postgresql_is_member

- name: Configure Patroni
  squall.squall.files:
    files:
      - "{{ postgresql_certificate }}"
      - path: /etc/patroni/config.yml
        content: "{{ lookup('ansible.builtin.template', 'patroni.yml.j2') }}"
        group: postgres
        mode: "0640"
    read_by: patroni
  no_log: true
  register: postgresql_patroni_files

- name: Start Patroni
  ansible.builtin.systemd_service:
    name: patroni
    state: started
    enabled: true

- name: Install the timer that rebuilds a standby that can't catch up
  squall.squall.files:
    files:
      - path: /usr/local/sbin/squall-rebuild-standby
        content: "{{ lookup('ansible.builtin.file', 'rebuild_standby.py', rstrip=false) }}"
        mode: "0755"
      - path: /etc/systemd/system/squall-rebuild-standby.service
        content: "{{ lookup('ansible.builtin.file', 'squall-rebuild-standby.service', rstrip=false) }}"
      - path: /etc/systemd/system/squall-rebuild-standby.timer
        content: "{{ lookup('ansible.builtin.file', 'squall-rebuild-standby.timer', rstrip=false) }}"
  register: postgresql_timer_files

- name: Start the timer
  ansible.builtin.systemd_service:
    name: squall-rebuild-standby.timer
    state: started
    enabled: true
    daemon_reload: "{{ postgresql_timer_files is changed }}"
  when: not (ansible_check_mode and postgresql_timer_files is changed)

- name: Wait for the primary and its standbys
  squall.squall.patroni_member: &member
    name: "{{ inventory_hostname }}"
    address: "{{ squall_address }}:{{ patroni_port }}"
    settings: "{{ postgresql_patroni_settings }}"
    timeout: "{{ patroni_start_timeout }}"
  timeout: "{{ squall_long_task_timeout }}"

- name: Apply changed passwords
  ansible.builtin.import_tasks: database.yml

- name: Apply changes to running members, one after the other
  squall.squall.patroni_member:
    <<: *member
    restart: true
  throttle: 1
  when: postgresql_patroni_files.outdated
  timeout: "{{ squall_long_task_timeout }}"
