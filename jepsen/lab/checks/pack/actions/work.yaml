name: work
description: Two tasks that record each of their runs, with an approval between them if asked
runner_type: orquesta
entry_point: workflows/work.yaml
parameters:
  id: { type: string, required: true }
  log: { type: string, required: true }
  kind: { type: string, required: true, enum: [quick, slow, approval] }
