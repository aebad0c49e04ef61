---
# Checks what the roles do on distributions that the lab can't boot. The facts are made up, their commands are
# stand-ins, and files go into a temporary directory. scripts/lint-ansible.sh runs this.
- name: Check the choices for other distributions
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  vars_files:
    - ../roles/host/vars/main.yml
  roles:
    - squall.squall.settings
  tasks:
    - name: MongoDB's version has packages for the distribution
      ansible.builtin.assert:
        that: mongodb_version == item.expected
        quiet: true
      vars:
        ansible_facts: { distribution: "{{ item.name }}", distribution_major_version: "{{ item.major }}" }
      loop:
        - { name: Debian, major: "12", expected: "7.0" }
        - { name: Rocky, major: "9", expected: "7.0" }
        - { name: Ubuntu, major: "22", expected: "7.0" }
        - { name: Ubuntu, major: "24", expected: "8.0" }

    - name: MongoDB's repository is used only where it has that version
      ansible.builtin.assert:
        that: host_has_mongodb_repository == item.expected
        quiet: true
      vars:
        ansible_facts: { distribution: "{{ item.name }}", distribution_major_version: "{{ item.major }}" }
        mongodb_version: "{{ item.version }}"
      loop:
        - { name: Debian, major: "12", version: "7.0", expected: true }
        - { name: Debian, major: "13", version: "7.0", expected: false }
        - { name: Fedora, major: "42", version: "7.0", expected: true }
        - { name: Ubuntu, major: "22", version: "7.0", expected: true }
        - { name: Ubuntu, major: "24", version: 7.0, expected: false }
        - { name: Ubuntu, major: "24", version: "8.0", expected: true }

    - name: Create a directory
      ansible.builtin.tempfile:
        state: directory
      register: scratch

    - name: Run tasks as on other distributions
      vars:
        ansible_facts: { os_family: RedHat, distribution_major_version: "9" }
      environment:
        PATH: "{{ scratch.path }}:/usr/bin:/bin"
      module_defaults:
        ansible.builtin.yum_repository:
          reposdir: "{{ scratch.path }}"
      block:
        - name: Write the stand-ins for their commands
          ansible.builtin.copy:
            dest: "{{ scratch.path }}/{{ item.key }}"
            content: "#!/bin/sh\ncd {{ scratch.path }}\n{{ item.value }}\n"
            mode: "0755"
          with_dict:
            getsebool: if grep -qs "$1" calls; then echo "$1 --> on"; else echo "$1 --> off"; fi
            setsebool: echo "$*" >>calls
            apt-get: touch lists
            apt-cache: >-
              [ ! -e lists ] || printf '%s:\n  Installed: (none)\n  Candidate: %s\n' "$2"
              "$(case $2 in patroni) echo 2.1.3-1 ;; *) echo 1:14+238 ;; esac)"

        - name: Check a host without lists of packages, whose Patroni is old
          ansible.builtin.include_role:
            name: squall.squall.host
            tasks_from: preflight
          vars:
            ansible_facts: { os_family: Debian, distribution: Ubuntu, distribution_version: "22.04", distribution_major_version: "22",
                             architecture: x86_64, kernel: 5.15.0 }
            host_servers: [postgresql, patroni]
            host_survey: { found: { postgresql_version: "", has_patroni: false } }
            squall_state: { postgresql_replicated: true }

        - name: The versions were found, and Patroni's caused a warning
          ansible.builtin.assert:
            that:
              - "host_system.packages.postgresql == {'installed': '', 'available': '14'}"
              - "'Patroni 2.1.3 has no failsafe mode' in host_patroni_warning.msg"
            quiet: true

        - name: Configure SELinux, for nginx twice
          ansible.builtin.include_role:
            name: squall.squall.loadbalancer
            tasks_from: selinux
          loop: [nginx, haproxy, nginx]
          loop_control:
            loop_var: loadbalancer_program

        - name: Add RabbitMQ's repositories
          ansible.builtin.include_role:
            name: squall.squall.rabbitmq
            tasks_from: repository

        - name: Each boolean was set once, and the repositories have Erlang and the server
          ansible.builtin.assert:
            that:
              - calls.splitlines() == ['-P httpd_can_network_connect on', '-P haproxy_connect_any on']
              - "'https://yum1.rabbitmq.com/erlang/el/9/$basearch' in repositories"
              - "'https://yum1.rabbitmq.com/rabbitmq/el/9/noarch' in repositories"
            quiet: true
          vars:
            calls: "{{ lookup('ansible.builtin.file', scratch.path ~ '/calls') }}"
            repositories: "{{ lookup('ansible.builtin.file', scratch.path ~ '/rabbitmq.repo') }}"
      always:
        - name: Remove the directory
          ansible.builtin.file:
            path: "{{ scratch.path }}"
            state: absent
