---
chatops_dir: /opt/squall-chatops
# Hubot contains the adapter for a shell. Others are packages.
chatops_adapter: "{{ chatops_adapters[st2chatops_hubot_adapter] | default('hubot-' ~ st2chatops_hubot_adapter) }}"
chatops_adapters:
  shell: Shell
  slack: "@hubot-friends/hubot-slack"

# hubot-stackstorm is in no registry.
chatops_repository: github:StackStorm/hubot-stackstorm
chatops_stackstorm: >-
  {{ chatops_repository if st2chatops_version in ['present', 'latest']
     else chatops_repository ~ '#semver:' ~ st2chatops_version if st2chatops_version | string is match('^[0-9]')
     else st2chatops_version }}
chatops_dependencies: >-
  {{ {'hubot': '^13.1.3', 'hubot-help': '^2.1.5', 'hubot-stackstorm': chatops_stackstorm}
     | combine({} if chatops_adapter == 'Shell' else {chatops_adapter: '*'})
     | combine(chatops_packages) }}
chatops_package_json: "{{ {'name': 'squall-chatops', 'private': true, 'dependencies': chatops_dependencies} | to_nice_json }}"
chatops_installed: installed-{{ chatops_package_json | hash('sha1') }}

chatops_creates_api_key: "{{ st2chatops_st2_api_key | length == 0 }}"
chatops_api_key_file: "{{ squall_secrets_dir }}/chatops-api-key"
chatops_api_key: "{{ lookup('ansible.builtin.file', chatops_api_key_file, errors='ignore') if chatops_creates_api_key else st2chatops_st2_api_key }}"

chatops_trusts_loadbalancer: "{{ groups['loadbalancer'] | default([]) | length > 0 and st2web_ssl_certificate | length == 0 }}"
chatops_trusted_certificates: >-
  {{ [squall_loadbalancer_authority] + chatops_certificate.results | map(attribute='stdout', default='') | unique | list
     if chatops_trusts_loadbalancer else [] }}
chatops_settings: >-
  {{ chatops_squall
     | combine({'NODE_EXTRA_CA_CERTS': chatops_dir ~ '/squall.pem'} if chatops_trusts_loadbalancer else {})
     | combine(st2chatops_config) }}
chatops_squall:
  HUBOT_NAME: hubot
  # Commands begin with the name or with this.
  HUBOT_ALIAS: "!"
  # The bot's own port. By default it would take Squall's.
  EXPRESS_PORT: 8081
  ST2_API_URL: "{{ st2chatops_url }}/api"
  ST2_AUTH_URL: "{{ st2chatops_url }}/auth"
  ST2_STREAM_URL: "{{ st2chatops_url }}/stream"
  ST2_WEBUI_URL: "{{ st2chatops_url }}"
  ST2_API_KEY: "{{ chatops_api_key }}"
