version: 1.0
input: [id, log, kind]
tasks:
  first:
    action: core.local
    input:
      cmd: echo <% ctx().id %> first $(hostname) $(date +%s.%N) >><% ctx().log %>; [ <% ctx().kind %> != slow ] || sleep 20
    next:
      - when: <% succeeded() and ctx().kind = 'approval' %>
        do: ask
      - when: <% succeeded() and ctx().kind != 'approval' %>
        do: second
  ask:
    action: core.ask
    next:
      - when: <% succeeded() %>
        do: second
  second:
    action: core.local
    input:
      cmd: echo <% ctx().id %> second $(hostname) $(date +%s.%N) >><% ctx().log %>
