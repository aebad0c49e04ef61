name: carry
runner_type: orquesta
entry_point: workflows/carry.yaml
parameters: {shape: {type: string}, size: {type: integer}}
