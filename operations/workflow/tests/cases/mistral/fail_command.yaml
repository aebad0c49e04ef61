# Tasks that have started may finish; later entries have no effect.
definition:
  version: '2.0'
  acme.flow:
    tasks:
      a: {action: acme.run, on-success: [b, fail msg="disk <% $.disk %> is full", c], publish: {disk: sda}}
      b: {action: acme.run, on-success: [c]}
      c: {action: acme.run}
expected:
  launched: [a, b]
  status: failed
  result: {result: disk sda is full}
