---
name: inventory
description: Returns the hosts of an Ansible inventory that match a pattern. Requires ansible-core 2.14 or later on the node.
runner_type: python-script
enabled: true
entry_point: inventory.py
parameters:
  inventory:
    type: string
    description: Absolute path of an inventory file or directory on the node. Defaults to the one in Ansible's configuration.
  pattern:
    type: string
    description: Ansible host pattern, such as "web:&production:!web3".
    default: all
    minLength: 1
  allow_empty:
    type: boolean
    description: Succeed even if no host matches.
    default: false
  include_settings:
    type: boolean
    description: Also return the address, port, user and groups of each SSH host, as "settings", and all names in the inventory, as "listed".
