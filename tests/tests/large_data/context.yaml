version: 1.0
input: [count]
tasks:
  list:
    action: inventory.records count=<% ctx(count) %>
    next:
      - publish:
          - hosts: <% result().result %>
        do: left, right
  left:
    action: core.noop
    next:
      - publish:
          - names: <% ctx(hosts).take(1000).where($.site.rack = 13).select($.name) %>
        do: both
  right:
    action: core.noop
    next:
      - publish:
          - last: "{{ ctx().hosts[-1].id }}"
        do: both
  both:
    join: all
    action: core.noop
output:
  - counts: <% [ctx(hosts).len(), ctx(names).len(), ctx(last)] %>
