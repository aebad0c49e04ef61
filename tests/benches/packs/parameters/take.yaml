name: take
runner_type: noop
parameters:
  records: {type: array}
  text: {type: string}
  password: {type: string, secret: true}
