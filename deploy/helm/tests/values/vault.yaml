# Secrets from the Vault of vault.py. Actions print them in capitals too, which aren't masked.
config:
  secrets:
    cache_ttl: 0s
    timeout: 30s
    vault: {url: "http://10.244.0.1:8200", kubernetes: {role: squall}}
    allow: {shop: ["vault:secret/shop/*"]}
packs:
  configs:
    shop.yaml: {password: "${secret:vault:secret/shop/db#password}"}
apply:
  files:
    shop/config.schema.yaml:
      password: {type: string, secret: true}
    shop/actions/show.yaml:
      name: show
      runner_type: local-shell-cmd
      parameters:
        env: {default: {P: "{{ config_context.password }}"}}
        cmd: {default: &show "echo $P $(echo $P | tr a-z A-Z)"}
    shop/actions/flow.yaml:
      name: flow
      runner_type: orquesta
      entry_point: workflows/flow.yaml
      parameters:
        password: {type: string, default: "${secret:vault:secret/shop/db#password}"}
    shop/actions/workflows/flow.yaml:
      version: "1.0"
      input: [password]
      tasks:
        show:
          action: core.local
          pool: dmz_1
          input: {cmd: *show, env: {P: "<% ctx().password %>"}}
      output: [{stdout: "<% task(show).result.stdout %>"}]
    shop/webhooks/push.yaml: {name: push, url: push, sender: gitlab, secret_keys: ["${secret:vault:secret/shop/db#password}"]}
    shop/rules/push.yaml:
      name: push
      enabled: true
      trigger: {type: core.st2.webhook, parameters: {url: push}}
      action: {ref: core.noop}
