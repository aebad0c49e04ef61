# The action renders its own look-ups of the datastore. Mistral's own functions work in both languages.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, input: {key: "{{ st2kv.system.x }}"}, publish: {key: <% task(a).result.key %>}}
    output: {key: <% $.key %>, yaql: "<% to_complex([1, 'a']) %>", jinja: "{{ to_complex([1, 'a']) }}", id: <% env().get(none) %>}
expected:
  launched: [a]
  status: succeeded
  result: {key: "{{ st2kv.system.x }}", yaql: '[1,"a"]', jinja: '[1,"a"]', id: null}
