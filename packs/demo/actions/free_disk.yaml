---
name: free_disk
description: Pretends to check a host's disk and, after approval, to delete its old logs.
runner_type: orquesta
entry_point: workflows/free_disk.yaml
parameters:
  host:
    description: Name of the host. Nothing connects to it.
    type: string
    required: true
