name: five
runner_type: orquesta
entry_point: workflows/five.yaml
parameters: {hosts: {type: string}}
