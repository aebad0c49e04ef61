---
# Part of `backup`, for clusters before 0.2.0 or without `squall_backup_archive`.
- name: Back up the workflows of a cluster
  hosts: postgresql:&squall_up
  any_errors_fatal: true
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Find PostgreSQL's primary, because a standby may lag
      ansible.builtin.command: runuser -u postgres -- psql --no-psqlrc --port {{ postgresql_port }} -Atc 'SELECT pg_is_in_recovery()'
      register: squall_in_recovery
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Check that there is one
      ansible.builtin.assert:
        that: "'f' in ansible_play_hosts | map('extract', hostvars, ['squall_in_recovery', 'stdout'])"
        fail_msg: No host of the group postgresql is a primary.
        quiet: true

    # Before MongoDB: a workflow that is older than its executions catches up with them.
    - name: Dump the database
      ansible.builtin.shell: |
        set -eu
        umask 077
        runuser -u postgres -- pg_dump --port {{ postgresql_port }} --format=custom {{ postgresql_database }} > /var/tmp/workflows.dump
        chown "${SUDO_USER:-root}" /var/tmp/workflows.dump
      changed_when: true
      when: squall_in_recovery.stdout == 'f'

    - name: Fetch the dump
      ansible.builtin.fetch:
        src: /var/tmp/workflows.dump
        dest: "{{ hostvars[squall_state.installed[0]].squall_new_backup }}.incomplete/"
        flat: true
      become: false
      when: squall_in_recovery.stdout == 'f'

    - name: Delete the dump on the host
      ansible.builtin.file:
        path: /var/tmp/workflows.dump
        state: absent

- name: Back up the resources of a cluster
  hosts: mongodb:&squall_up
  run_once: true
  any_errors_fatal: true
  become: true
  gather_facts: false
  timeout: "{{ squall_long_task_timeout }}"
  roles:
    - squall.squall.settings
  environment:
    PATH: /opt/mongodb/bin:/usr/sbin:/usr/bin:/sbin:/bin
  tasks:
    - name: Write the password for mongodump
      squall.squall.files:
        files:
          - path: /run/mongodump.yml
            content: "password: {{ mongodb_admin_password | to_json(vault_to_text=true) }}\n"
            mode: "0600"
      no_log: true

    - name: Dump the database
      ansible.builtin.shell: |
        set -eu
        umask 077
        mongodump --config /run/mongodump.yml --port {{ mongodb_port }} --username admin \
          {{ '' if squall_tls_stage == 'off' else '--host ' ~ squall_address ~ ' --ssl --sslCAFile ' ~ squall_servers_dir ~ '/ca.pem' }} \
          --authenticationDatabase admin --db {{ mongodb_database }} --gzip --archive=/var/tmp/resources.dump
        chown "${SUDO_USER:-root}" /var/tmp/resources.dump
      changed_when: true

    - name: Fetch the dump
      ansible.builtin.fetch:
        src: /var/tmp/resources.dump
        dest: "{{ hostvars[squall_state.installed[0]].squall_new_backup }}.incomplete/"
        flat: true
      become: false

    - name: Delete the dump and the password on the host
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: [/var/tmp/resources.dump, /run/mongodump.yml]

- name: Back up the users and the key of a cluster
  hosts: squall:&squall_up
  any_errors_fatal: true
  become: true
  gather_facts: false
  timeout: "{{ squall_task_timeout }}"
  roles:
    - squall.squall.settings
  tasks:
    - name: Fetch the files that all nodes of a cluster share, the users and the key of the datastore's secrets
      ansible.builtin.fetch:
        src: /var/lib/squall/{{ item }}
        dest: "{{ squall_new_backup }}.incomplete/"
        flat: true
        # An administrator may have deleted the first password.
        fail_on_missing: "{{ item != 'admin-password' }}"
      loop: [htpasswd, admin-password, datastore-key.json]
      when: inventory_hostname == squall_backup_host
