version: 1.0
tasks:
  t1: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t2}]}
  t2: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t3}]}
  t3: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t4}]}
  t4: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t5}]}
  t5: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t6}]}
  t6: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t7}]}
  t7: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t8}]}
  t8: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t9}]}
  t9: {action: core.local, input: {cmd: "true"}, next: [{when: <% succeeded() %>, do: t10}]}
  t10: {action: core.local, input: {cmd: "true"}}
