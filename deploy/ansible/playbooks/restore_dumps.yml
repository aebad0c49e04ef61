---
# Part of `restore`, for the dumps of a cluster. The nodes are stopped.
- name: Restore the workflows of a cluster
  hosts: postgresql[0]
  become: true
  gather_facts: false
  roles:
    - squall.squall.settings
  tasks:
    - name: Copy the dump
      ansible.builtin.copy:
        src: "{{ hostvars[groups['squall'][0]].squall_restored_backup }}/workflows.dump"
        dest: /var/tmp/workflows.dump
        owner: postgres
        mode: "0600"

    - name: Replace the database
      ansible.builtin.command: >-
        runuser -u postgres -- pg_restore --port {{ postgresql_port }} --clean --if-exists
        --dbname {{ postgresql_database }} /var/tmp/workflows.dump
      changed_when: true

    - name: Delete the dump on the host
      ansible.builtin.file:
        path: /var/tmp/workflows.dump
        state: absent

- name: Restore the resources of a cluster
  hosts: mongodb[0]
  become: true
  gather_facts: false
  roles:
    - squall.squall.settings
  environment:
    PATH: /opt/mongodb/bin:/usr/sbin:/usr/bin:/sbin:/bin
  tasks:
    - name: Write the password for mongorestore
      squall.squall.files:
        files:
          - path: /run/mongodump.yml
            content: "password: {{ mongodb_admin_password | to_json }}\n"
            mode: "0600"
      no_log: true

    - name: Copy the dump
      ansible.builtin.copy:
        src: "{{ hostvars[groups['squall'][0]].squall_restored_backup }}/resources.dump"
        dest: /var/tmp/resources.dump
        mode: "0600"

    # The replica set's name leads to its primary.
    - name: Replace the database
      ansible.builtin.command: >-
        mongorestore --config /run/mongodump.yml --username admin --authenticationDatabase admin
        --host {{ mongodb_replica_set }}/{{ squall_addresses[inventory_hostname] }}:{{ mongodb_port }}
        --drop --gzip --archive=/var/tmp/resources.dump
      changed_when: true

    - name: Delete the dump and the password on the host
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: [/var/tmp/resources.dump, /run/mongodump.yml]

- name: Restore the users and the key of a cluster
  hosts: squall
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Put back the users and the key of the datastore's secrets
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: /var/lib/squall/
        mode: "0600"
      with_fileglob:
        - "{{ squall_restored_backup }}/htpasswd"
        - "{{ squall_restored_backup }}/admin-password"
        - "{{ squall_restored_backup }}/datastore-key.json"

    # The group of the nodes has agreed on a key, too. A new group takes the one above.
    - name: Let the nodes bootstrap a new group
      ansible.builtin.file:
        path: /var/lib/squall/raft
        state: absent
