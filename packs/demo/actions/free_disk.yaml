---
name: free_disk
description: Pretends to check a host's disk and, after approval, to delete its old logs.
parameters:
  host:
    description: Name of the host. Nothing connects to it.
    type: string
    required: true
steps:
  - name: check
    env: {HOST: "{{ host }}"}
    run: echo "The disk of $HOST is 97% full, and old logs take 12 GB."
  - name: approve
    approve:
      title: Delete old logs on {{ host }}?
      details: "{{ steps.check.stdout }}"
      ttl: 60
  - name: clean_up
    env: {HOST: "{{ host }}"}
    run: echo "Pretended to delete old logs on $HOST."
output:
  report: "{{ steps.clean_up.stdout | default(steps.check.stdout) }}"
