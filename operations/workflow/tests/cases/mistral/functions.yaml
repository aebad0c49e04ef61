# Mistral's own functions, in both languages, with arguments by position and by name.
definition:
  version: '2.0'
  name: acme.flow
  workflows:
    main:
      vars: {greeting: Hello}
      tasks:
        one: {action: acme.run, publish: {id: <% uuid() %>, greeting: Bye}, on-success: [two]}
        two: {workflow: below, input: {id: <% $.id %>}, on-error: [three]}
        three: {action: acme.run id=<% $.id %>}
      output:
        greetings: <% [global(greeting), $.greeting] %>
        is_kept: <% task(three).result.id = $.id %>
        length: <% len($.id) %>
        yaql_differs: <% uuid() != uuid() %>
        jinja_differs: "{{ uuid() != uuid() }}"
        own: <% tasks(execution().id).name %>
        all: <% tasks().name %>
        failed: <% tasks(state => ERROR).name %>
        cause: <% tasks(execution().id, true, ERROR, true).name %>
        types: <% tasks(execution().id).type %>
        action: <% task(one).spec.action %>
        workflows: <% executions().name %>
        below_has_input: <% executions(rootExecutionId => execution().id).first().input.id = $.id %>
        failed_workflows: "{{ executions(state='ERROR') | map(attribute='name') | list }}"
        pretty: <% json_pp([1, "two\nlines"]) %>
        later: <% executions(from_time => '2100-01-01') %>
    below:
      input: [id]
      tasks:
        check: {action: acme.run}
workflow: main
results:
  check: [{status: failed}]
expected:
  launched: [one, check, three]
  status: succeeded
  result:
    greetings: [Hello, Bye]
    is_kept: true
    length: 36
    yaql_differs: true
    jinja_differs: true
    own: [one, two, three]
    all: [one, two, check, three]
    failed: [two, check]
    cause: [check]
    types: [ACTION, WORKFLOW, ACTION]
    action: acme.run
    workflows: [main, below]
    below_has_input: true
    failed_workflows: [below]
    pretty: "[\n    1,\n    \"two\nlines\"\n]"
    later: []
