version: 1.0
input: [records, count]
tasks:
  update:
    with:
      items: <% range(ctx(count)) %>
      concurrency: 1
    action: core.noop
