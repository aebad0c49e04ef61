# The fields that a file with steps has besides those of an action.
properties:
  steps:
    description: Steps that run in order. The list stops at its first failure.
    <<: &list {type: array, minItems: 1, items: {$ref: "#/definitions/step"}}
  on_failure: {description: Steps that run if one of the main steps has failed., <<: *list}
  finally: {description: "Steps that run last, whatever has happened.", <<: *list}
  timeout: {description: "Time limit of the main steps, such as 2h.", type: [string, integer]}
  output: {description: The values of the workflow's result., type: [object, "null"]}
step:
  type: object
  required: [name]
  oneOf: [{required: [run]}, {required: [action]}, {required: [approve]}, {required: [steps]}]
  additionalProperties: false
  dependencies:
    action: {properties: &no_script {host: false, sudo: false, secret: false, env: false, files: false}}
    steps: {properties: {<<: *no_script, input: false}}
    approve:
      properties: {<<: *no_script, input: false, for_each: false, retry: false, timeout: false, allow_failure: false}
    batch: [for_each]
    max_failures: [for_each]
    on_failure: [steps]
    finally: [steps]
  properties:
    name: {description: "Name of the step, unique in the file.", type: string, pattern: "^[A-Za-z_][A-Za-z0-9_]*$"}
    if: {description: An expression. The step is skipped if it is false., type: [string, boolean]}
    run: {description: "A script, which is never a template. Pass values in env.", type: string}
    action: {description: Ref of the action to run., type: string}
    approve: {description: "Waits for a person, with the parameters of core.approve.", type: [object, "null"]}
    steps:
      description: A nested list, one level deep.
      <<: &nested {type: array, minItems: 1, items: {allOf: [{$ref: "#/definitions/step"}], properties: {steps: false}}}
    host: {description: "The host on which the script runs. Without it, that is the node.", type: string}
    sudo: {description: Runs the script as root., type: boolean}
    secret: {description: "Masks and encrypts the script's output and files. Only later steps get them.", type: boolean}
    env: {description: Environment variables of the script., type: [object, "null"]}
    files: {description: "Variables in which the script gets the paths of files: a file of the pack, a parameter, or a file of an earlier step.", type: [object, "null"]}
    input: {description: "Parameters of the action, or credentials for the script's host.", type: [object, "null"]}
    for_each: {description: "A list, or selectors such as group:web. The step runs for each element or host, which templates read as item.", type: [array, string]}
    batch: {description: "Items that run together: a number, a percentage, or a list of these.", type: [integer, string, array]}
    max_failures: {description: "Items that may fail: a number or a percentage.", type: [integer, string]}
    retry:
      description: Repeats the step, or its failed items, after a failure.
      type: object
      required: [count]
      additionalProperties: false
      properties:
        count: {description: Number of further attempts., type: [integer, string]}
        delay: {description: "Time before each of them, such as 30s.", type: [integer, string]}
    timeout: {description: "Time limit for all items and retries, such as 30m.", type: [string, integer]}
    allow_failure: {description: Lets the list continue if the step fails., type: boolean}
    on_failure: {description: "Beside a nested list: steps that run for each item that has failed.", <<: *nested}
    finally: {description: "Beside a nested list: steps that run last for each item that has started.", <<: *nested}
