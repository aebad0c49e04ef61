---
# While nodes use the user's former password, the new one goes to an interim user.
# RabbitMQ 4 reads the password from its input only if the command has no option.
- name: List the users, and try the password
  ansible.builtin.shell:
    cmd: |
      set -e
      timeout 120 rabbitmqctl --quiet list_users --no-table-headers </dev/null
      timeout 120 rabbitmqctl authenticate_user {{ rabbitmq_user | quote }} >/dev/null 2>&1 || echo "refused $?"
    stdin: "{{ rabbitmq_password }}"
  register: rabbitmq_users
  changed_when: false
  # A broker that doesn't answer must not stop the run that repairs it.
  failed_when: false
  check_mode: false
  no_log: true
  delegate_to: "{{ (rabbitmq_running + [inventory_hostname]) | first }}"
  run_once: true

- name: Remember which user gets the password
  ansible.builtin.set_fact:
    rabbitmq_uses_interim_user: "{{ rabbitmq_needs_interim_user }}"
    rabbitmq_has_interim_user: "{{ rabbitmq_needs_interim_user or rabbitmq_user ~ squall_interim_suffix in rabbitmq_user_names }}"
  vars:
    rabbitmq_user_names: "{{ rabbitmq_users.stdout_lines | map('regex_replace', '\\t.*', '') | list }}"
    # 65 is the exit code for a wrong password.
    rabbitmq_needs_interim_user: >-
      {{ squall_uses_interim_users | bool and rabbitmq_user in rabbitmq_user_names and 'refused 65' in rabbitmq_users.stdout_lines }}
