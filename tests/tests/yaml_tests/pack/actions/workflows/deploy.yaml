version: 1.0
input: [hosts, region, login]
vars:
  - log: null
tasks:
  approve:
    action: core.approve
    input:
      title: Deploy <% st2kv('system.release', default => 'v0') %> to <% ctx(region) %> for <% ctx(st2).user %>?
    next:
      - when: <% succeeded() %>
        do: install
  install:
    with: <% ctx(hosts) %>
    action: core.echo
    input:
      message: <% item() %> <% ctx(login).password %> <% st2kv('system.token', decrypt => true, default => '') %>
    next:
      - when: <% succeeded() %>
        publish:
          - log: <% result().select($?.stdout) %>
        do: report
      - when: <% failed() %>
        do: [page, fail]
  report:
    action: core.echo
    input:
      message: Approved by <% task(approve).result.decided_by %>
  page:
    action: core.noop
output:
  - log: <% ctx(log) %>
