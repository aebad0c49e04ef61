---
- name: Create the users and the database on the primary
  ansible.builtin.command:
    cmd: runuser -u postgres -- psql --no-psqlrc --port {{ postgresql_port }} --set ON_ERROR_STOP=1
    stdin: "{{ lookup('ansible.builtin.template', 'database.sql.j2') }}"
  no_log: true
  register: postgresql_created
  changed_when: postgresql_created.stdout | default('') is search('CREATE')
