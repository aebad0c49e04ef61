name: race
runner_type: orquesta
entry_point: workflows/race.yaml
parameters:
  flag: {type: string, default: flag}
