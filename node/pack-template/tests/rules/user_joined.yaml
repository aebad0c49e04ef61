# yaml-language-server: $schema=../../.schemas/rule-test.json
description: Repeated events and other kinds of events are ignored.
rule: rules/user_joined.yaml
events:
  - {at: 0s, payload: {body: {event: joined, name: Ana}}}
  - {at: 1m, payload: {body: {event: joined, name: Ana}}}
  - {at: 2m, payload: {body: {event: left, name: Zoe}}}
expected_executions:
  - {at: 0s, action: PACK_REF.welcome, parameters: {name: Ana}}
