version: 1.0
input: [flag]
tasks:
  a:
    action: core.local
    input:
      cmd: until [ -e <% shell_quote(ctx(flag)) %> ]; do sleep 0.1; done; false
    next:
      - when: <% succeeded() %>
        do: z
  b:
    action: core.noop
    next:
      - do: c
  c:
    action: core.noop
    next:
      - when: <% task_status(a) = 'succeeded' %>
        do: z
  z:
    action: core.noop
