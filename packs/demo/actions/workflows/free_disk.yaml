---
# Runs only where a release before 0.5.0 has registered the demo. `st2 pack register demo` replaces it with ../free_disk.yaml.
version: 1.0
input:
  - host
vars:
  - report: null
tasks:
  check:
    action: core.echo
    input:
      message: The disk of <% ctx(host) %> is 97% full, and old logs take 12 GB.
    next:
      - when: <% succeeded() %>
        publish:
          - report: <% result().stdout %>
        do: approve
  approve:
    action: core.approve
    input:
      title: Delete old logs on <% ctx(host) %>?
      details: <% ctx(report) %>
      ttl: 60
    next:
      - when: <% succeeded() %>
        do: clean_up
  clean_up:
    action: core.echo
    input:
      message: Pretended to delete old logs on <% ctx(host) %>.
    next:
      - when: <% succeeded() %>
        publish:
          - report: <% result().stdout %>
output:
  - report: <% ctx(report) %>
