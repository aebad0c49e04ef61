# A pack, a role and backups, on a slow machine without a package index.
config:
  content: {base_requirements: []}
  system: {user_required: false}
  raft: {election_min: 1s, election_max: 2s, lease: 5s, session_ttl: 15s}
rbac:
  enabled: true
  roles:
    greeter.yaml: {name: greeter}
packs:
  configs:
    shop.yaml: {greeting: hello}
backup: {enabled: true, existingClaim: backups, keep: 1, schedule: 0 0 29 2 *}
apply:
  manifest:
    packs: [{source: ./shop}]
    keys: {release: first}
  files:
    shop/pack.yaml: {ref: shop, name: shop, description: A shop., version: 1.0.0, author: Ana, email: ana@example.org}
    shop/config.schema.yaml:
      greeting: {type: string, required: true}
    shop/actions/greet.yaml: {name: greet, runner_type: python-script, entry_point: greet.py}
    shop/actions/greet.py: |
      from st2common.runners.base_action import Action


      class Greet(Action):
          def run(self):
              return self.config.get("greeting")
