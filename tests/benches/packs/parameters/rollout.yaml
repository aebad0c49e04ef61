name: rollout
runner_type: orquesta
entry_point: workflows/rollout.yaml
parameters:
  records: {type: array}
  count: {type: integer}
