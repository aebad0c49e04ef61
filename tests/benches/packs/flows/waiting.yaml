version: 1.0
tasks:
  wait:
    action: core.wait
    input: {signal: go}
