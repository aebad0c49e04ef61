---
- name: Create the server's user
  ansible.builtin.user:
    name: "{{ mongodb_system_user }}"
    system: true
    home: /var/lib/mongodb
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the directory of the programs
  ansible.builtin.file:
    path: /opt/mongodb
    state: directory
    mode: "0755"

- name: Unpack the archive
  ansible.builtin.unarchive:
    src: "{{ mongodb_archive if '://' in mongodb_archive else mongodb_archive | realpath }}"
    dest: /opt/mongodb
    remote_src: "{{ '://' in mongodb_archive }}"
    extra_opts: [--strip-components=1]
    creates: /opt/mongodb/bin/mongod

- name: Write the systemd unit
  squall.squall.files:
    files:
      - path: /etc/systemd/system/mongod.service
        content: "{{ lookup('ansible.builtin.template', 'mongod.service.j2') }}"
  notify: Restart MongoDB
