---
- name: Prepare the host
  ansible.builtin.include_role:
    name: squall.squall.host

- name: Create the bot's user
  ansible.builtin.user:
    name: hubot
    system: true
    home: "{{ chatops_dir }}"
    shell: /usr/sbin/nologin

- name: Create the bot's API key
  ansible.builtin.include_tasks: api_key.yml
  when: chatops_creates_api_key and chatops_api_key_file is not exists and not ansible_check_mode

- name: Read the load balancers' certificates, which may be self-signed
  ansible.builtin.command: openssl x509 -in /etc/ssl/squall.pem
  delegate_to: "{{ item }}"
  loop: "{{ groups['loadbalancer'] | default([]) }}"
  register: chatops_certificate
  changed_when: false
  # With --check, the load balancer needn't have one yet.
  failed_when: chatops_certificate.rc != 0 and not ansible_check_mode
  check_mode: false
  when: chatops_trusts_loadbalancer

- name: Name the bot's packages and scripts
  squall.squall.files:
    files:
      - path: "{{ chatops_dir }}/package.json"
        # Without `string`, Ansible before 2.19 makes a mapping of it again.
        content: "{{ (chatops_package_json ~ '\n') | string }}"
      - path: "{{ chatops_dir }}/external-scripts.json"
        content: |
          ["hubot-help", "hubot-stackstorm"]
      - path: "{{ chatops_dir }}/squall.pem"
        content: "{{ chatops_trusted_certificates | join('\n') }}\n"
  notify: Restart the bot

# The file at the end says that it succeeded, and for which packages.
- name: Install the bot's packages
  ansible.builtin.shell:
    cmd: |
      set -eu
      npm install --omit=dev --no-audit --no-fund --legacy-peer-deps
      rm -f installed-*
      touch {{ chatops_installed }}
    chdir: "{{ chatops_dir }}"
    creates: "{{ chatops_dir }}/{{ chatops_installed }}"
  notify: Restart the bot

- name: Write the bot's settings
  squall.squall.files:
    files:
      - path: "{{ chatops_dir }}/environment"
        content: "{{ lookup('ansible.builtin.template', 'environment.j2') }}"
        mode: "0600"
  no_log: true
  notify: Restart the bot

- name: Write the systemd unit
  squall.squall.files:
    files:
      - path: /etc/systemd/system/st2chatops.service
        content: "{{ lookup('ansible.builtin.template', 'st2chatops.service.j2') }}"
  notify: Restart the bot

- name: Start the bot
  ansible.builtin.systemd_service:
    name: st2chatops
    state: started
    enabled: true
    daemon_reload: true
  when: not ansible_check_mode
