definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run x=<% $.missing %>, on-error: [noop]}
expected:
  launched: []
  status: failed
  result:
    extra:
      state: ERROR
      state_info: 'Failed to run task "a": YaqlEvaluationException: Can not evaluate YAQL expression [expression=$.missing, error=missing]'
