definition:
  version: '2.0'
  acme.flow:
    type: reverse
    tasks:
      database: {action: acme.run, publish: {port: 5432}}
      network: {action: acme.run}
      server: {action: acme.run port=<% $.port %>, requires: [database, network], publish: {up: <% task(server).result.port %>}}
      mail: {action: acme.run, requires: server}
    output: {up: <% $.up %>}
target: server
expected:
  launched: [database, network, server]
  status: succeeded
  result: {up: 5432}
