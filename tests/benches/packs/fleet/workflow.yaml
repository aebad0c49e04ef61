version: 1.0
input: [hosts]
tasks:
  t1:
    action: core.remote
    input: {hosts: <% ctx().hosts %>, cmd: uname}
    next: [{do: t2}]
  t2:
    action: core.remote
    input: {hosts: <% ctx().hosts %>, cmd: uname}
    next: [{do: t3}]
  t3:
    action: core.remote
    input: {hosts: <% ctx().hosts %>, cmd: uname}
    next: [{do: t4}]
  t4:
    action: core.remote
    input: {hosts: <% ctx().hosts %>, cmd: uname}
    next: [{do: t5}]
  t5:
    action: core.remote
    input: {hosts: <% ctx().hosts %>, cmd: uname}
