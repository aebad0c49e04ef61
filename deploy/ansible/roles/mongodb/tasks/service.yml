---
# MongoDB's own unit leaves a crashed server down. systemd applies this file without a restart.
- name: Restart the packages' server after a crash
  squall.squall.files:
    files:
      - path: /etc/systemd/system/mongod.service.d/squall.conf
        content: |
          # Written by Ansible.
          [Service]
          Restart=on-failure
          RestartSec=3
  when: not mongodb_archive

- name: Rotate the log
  squall.squall.files:
    files:
      - path: /etc/logrotate.d/mongod
        content: "{{ lookup('ansible.builtin.template', 'logrotate.j2') }}"

# Packages are installed without starting their units, so the timer would wait for the next boot.
- name: Start the timer of the rotation
  ansible.builtin.shell: |
    set -eu
    if systemctl is-enabled --quiet logrotate.timer && ! systemctl is-active --quiet logrotate.timer; then
      systemctl start logrotate.timer
      echo started
    fi
  register: mongodb_rotation_timer
  changed_when: "'started' in mongodb_rotation_timer.stdout | default('')"
