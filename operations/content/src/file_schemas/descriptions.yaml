# Help texts by kind of file and path. TASK and NAME stand for any key of a mapping, ITEM for any entry of a list.
pack:
  ref: First part of the references to the pack's resources. Lower-case letters, digits and underscores.
  version: Semantic version, such as 1.2.0.
  edition: Set it to 2 for safer defaults than StackStorm's. squall pack validate --edition 2 lists what would change.
  dependencies: Packs to install with this one, by name or URL, optionally followed by =VERSION.
  pool: Pool of nodes for the pack's actions and sensors that name none. A name or a template.
action:
  internal: If true, only the workflows of this pack can run the action.
  pool: Pool of nodes that runs the action. A name, or a template that reads the parameters.
  name: Second part of the action's reference, PACK.NAME.
  title: Name that forms and lists show to people.
  runner_type: How the action runs, such as python-script, local-shell-cmd, http-request or orquesta.
  entry_point: Script or workflow definition, relative to actions/.
  parameters: Parameters by name. An entry can also set the default of one of the runner's parameters.
  parameters.NAME.default: Value to use if none is given. It can be a Jinja template, or a reference such as ${secret:vault:MOUNT/PATH#KEY}.
  parameters.NAME.title: Label of the field in forms.
  parameters.NAME.format: Kind of field that forms show for a string.
  parameters.NAME.choices: Datastore key or action that lists the permitted values.
  parameters.NAME.secret: Mask the value in the API and in logs.
  parameters.NAME.immutable: Always use the default, and reject other values.
  parameters.NAME.position: Pass the value to a script as the argument at this position.
  parameters.NAME.env: Pass the value to a script in this environment variable instead of as an argument.
  parameters.NAME.option: Pass the value to a script with this option, such as --dry-run or -n.
  parameters.NAME.verbatim: Don't evaluate templates in the values that people enter.
  output_schema: JSON Schema of the action's output.
workflow:
  input: Parameters of the action that become variables, each optionally with a default.
  vars: Variables to assign before the first task.
  output: Values to return when the workflow completes.
  tasks: Tasks by name. The workflow starts with those that no transition leads to.
  timeout: Time after which the tasks are canceled and the workflow times out. Seconds, or a duration such as 2h.
  on_failure: Tasks to start after a failed task, an error in an expression or a timeout. They can read outcome().
  finally: Tasks to start last, also after success and cancellation. They can read outcome().
  cleanup_timeout: Time that on_failure and finally may each take. By default 1h.
  tasks.TASK.action: Reference of the action to run, optionally followed by name="value" pairs.
  tasks.TASK.input: Parameters of the action.
  tasks.TASK.with: Run the action once for each item of a list, which item() returns.
  tasks.TASK.with.batch: Items per batch. A number, a percentage, or a list of them whose last entry repeats.
  tasks.TASK.with.max_failures: Number or percentage of items that may fail. With batch, 0 by default.
  tasks.TASK.timeout: Time after which the task is canceled and fails, including all its items and retries.
  tasks.TASK.join: Wait for all incoming transitions, or for this many.
  tasks.TASK.pool: Pool of nodes that runs the action. A name or an expression.
  tasks.TASK.delay: Seconds to wait before the action runs.
  tasks.TASK.retry: Run the action again, by default after a failure.
  tasks.TASK.retry.until: Condition to poll for. The task fails if it is still false after the last retry.
  tasks.TASK.next: Transitions. Every one whose condition holds is taken.
  tasks.TASK.next.ITEM.when: Condition, such as <% succeeded() %>. Without one, the transition is always taken.
  tasks.TASK.next.ITEM.publish: Variables to assign for the following tasks.
  tasks.TASK.next.ITEM.do: Tasks to run next, or one of continue, fail, noop and retry.
rule:
  enabled: A rule fires only if this is true.
  trigger.type: Reference of the trigger type, such as core.st2.webhook or core.st2.CronTimer.
  criteria: Conditions that an event must all meet, by a path such as trigger.body.status.
  for_each: Path of a list in the event. The rule applies to each element, as item.
  key: Template by which events are grouped for while_running, cancel_when and throttle.
  while_running: What to do with an event whose key has an execution that hasn't completed.
  cancel_when: Criteria of events that cancel the key's executions.
  throttle: One of once_within, once_after, threshold with within, and missing_for. Write durations like 15m.
  max_rate: Rate of executions above which the rule is suspended.
  expect: For a timer, the time within which the run of each tick must succeed. Write success_within like 30m.
  action.ref: Reference of the action to run.
  action.pool: Pool of nodes that runs the action. A name or a template.
  action.parameters: Parameters of the action. Templates read the event as trigger.
policy:
  resource_ref: Reference of the action that the policy applies to.
sensor:
  class_name: Python class of the sensor.
  entry_point: Python file with the class, relative to sensors/.
  pool: Pool of nodes that runs the sensor. A name or a template.
  poll_interval: Seconds between polls, at least 4.
  trigger_types: Kinds of events that the sensor dispatches.
trigger:
  payload_schema: JSON Schema of an event.
  parameters_schema: JSON Schema of the parameters that rules give to the trigger.
alias:
  action_ref: Reference of the action to run.
  formats: Chat commands, in which {{ name }} and {{ name=default }} stand for parameters.
  immutable_parameters: Parameters that a command can't change.
route:
  mail: Sends mail through an SMTP server.
  mail.url: smtp://HOST:PORT for STARTTLS, or smtps://HOST:PORT for TLS.
  mail.password: A template that reads a secret setting or key, or a secret reference.
  webhook: Posts messages to a URL.
  chat: Posts messages through Squall's chat bot.
  events: Events that the route reports. Without any, it only serves core.notify.
  packs: Packs to report on besides this one. A name may end in *.
  actions: Refs of the only actions to report on. A ref may end in *.
  exclude_actions: Refs of actions not to report on. A ref may end in *.
  remind_every: Minimum time between messages about a job that keeps failing. 4h by default.
webhook:
  url: Path after /webhooks/, as in the rules that listen to it.
  sender: Service that signs the requests, or any if they log in.
  response: Body of the response to an accepted delivery. Knative needs empty.
  secret_keys: Datastore keys that hold the signing secret, or secret references. List two while you rotate it.
