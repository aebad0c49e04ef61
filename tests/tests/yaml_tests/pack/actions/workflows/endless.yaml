version: 1.0
tasks:
  start: {next: [{do: again}]}
  again: {next: [{do: again}]}
