name: deploy
runner_type: orquesta
entry_point: workflows/deploy.yaml
parameters:
  hosts: {type: array, default: [web1]}
  region: {type: string, default: "{{ config_context.region }}"}
  login: {type: object, secret: true, default: {password: none}}
