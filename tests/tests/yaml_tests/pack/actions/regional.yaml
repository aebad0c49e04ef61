name: regional
runner_type: orquesta
entry_point: workflows/regional.yaml
parameters:
  regions: {type: array, default: [eu, us]}
  port: {type: integer, minimum: 1, default: "${secret:vault:kv/shop#port}"}
