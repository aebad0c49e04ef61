version: 1.0
input: [shape, size]
tasks:
  t0:
    action: context.data shape=<% ctx(shape) %> size=<% ctx(size) %>
    next: [{when: <% succeeded() %>, publish: data=<% result().result %>, do: t1}]
  t1: {action: core.noop, next: [{publish: step=1, do: t2}]}
  t2: {action: core.noop, next: [{publish: step=2, do: t3}]}
  t3: {action: core.noop, next: [{publish: step=3, do: t4}]}
  t4: {action: core.noop, next: [{publish: step=4, do: t5}]}
  t5: {action: core.noop, next: [{publish: step=5, do: t6}]}
  t6: {action: core.noop, next: [{publish: step=6, do: t7}]}
  t7: {action: core.noop, next: [{publish: step=7, do: t8}]}
  t8: {action: core.noop, next: [{publish: step=8, do: t9}]}
  t9: {action: core.noop, next: [{publish: step=9, do: t10}]}
  t10: {action: core.noop, next: [{publish: step=10, do: t11}]}
  t11: {action: core.noop, next: [{publish: step=11, do: t12}]}
  t12: {action: core.noop, next: [{publish: step=12, do: t13}]}
  t13: {action: core.noop, next: [{publish: step=13, do: t14}]}
  t14: {action: core.noop, next: [{publish: step=14, do: t15}]}
  t15: {action: core.noop, next: [{publish: step=15, do: t16}]}
  t16: {action: core.noop, next: [{publish: step=16, do: t17}]}
  t17: {action: core.noop, next: [{publish: step=17, do: t18}]}
  t18: {action: core.noop, next: [{publish: step=18, do: t19}]}
  t19: {action: core.noop, next: [{publish: step=19, do: t20}]}
  t20: {action: core.noop}
output:
  - length: <% ctx(data).len() %>
