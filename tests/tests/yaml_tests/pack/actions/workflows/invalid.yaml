version: 1.0
tasks:
  start: {next: [{do: clean}]}
