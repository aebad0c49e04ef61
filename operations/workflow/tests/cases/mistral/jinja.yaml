# Jinja wherever YAQL can stand: lists of items, conditions, policies, blocks in texts and the output.
definition:
  version: '2.0'
  acme.flow:
    input: [hosts, apps]
    tasks:
      ping:
        with-items: "host in {{ _.hosts }}"
        concurrency: "{{ _.hosts | length }}"
        action: acme.run
        input: {to: "{{ _.host }}"}
        publish: {reached: "{{ task('ping').result | map(attribute='to') | list }}"}
        on-success:
          - install: "{{ 'web1' in _.reached }}"
          - give_up: "{{ not _.reached }}"
      install:
        wait-before: "{{ 2 }}"
        retry: {count: "{{ 1 }}", delay: "{{ 3 }}"}
        action: acme.run
        input: {cmd: "{% for app in _.apps %}install {{ app }}; {% endfor %}"}
      give_up: {action: acme.run}
    output: {reached: "{{ _.reached }}", cmd: "{{ task('install').result.cmd }}", from: "{{ env().get('none') }}"}
inputs: {hosts: [web1, web2], apps: [a, b]}
results:
  install: [{status: failed}, {}]
expected:
  launched: ['ping[0]', 'ping[1]', install, install]
  status: succeeded
  seconds: 5
  result: {reached: [web1, web2], cmd: 'install a; install b; ', from: null}
