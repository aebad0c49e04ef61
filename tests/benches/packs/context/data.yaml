name: data
runner_type: python-script
entry_point: data.py
parameters: {shape: {type: string}, size: {type: integer}}
