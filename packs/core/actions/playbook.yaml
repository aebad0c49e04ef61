---
name: playbook
description: Runs an Ansible playbook, and returns a result for each host. Requires ansible-core 2.14 or later on the node.
runner_type: python-script
enabled: true
parameters:
  playbook:
    type: string
    description: Path of the playbook on the node. In a workflow, a relative path starts at the workflow's pack.
    required: true
    minLength: 1
  inventory:
    type: string
    description: Path of an inventory file or directory, or hosts such as "web1,web2,". Defaults to the one in Ansible's configuration.
    minLength: 1
  hosts:
    description: Registered hosts to run on, such as "group:web,-host:web3". Ansible gets their addresses and groups, but not their stored keys.
  limit:
    description: Host pattern, or list of hosts, to which the playbook is limited.
  addresses:
    type: object
    description: The field addresses of an earlier result. The playbook fails before it logs in to a host whose address has changed.
  extra_vars:
    type: object
    description: Variables for the playbook. Ansible doesn't evaluate templates in their values.
  secret_vars:
    type: object
    description: Like extra_vars, but masked, such as ansible_become_password.
    secret: true
  tags:
    description: Run only the tasks with these tags.
  check:
    type: boolean
    description: Predict the changes instead of making them.
    default: false
  diff:
    type: boolean
    description: Report the changes to files, in the log and in the result's field diff.
    default: false
  private_key:
    type: string
    description: Text of an SSH private key without a passphrase.
    secret: true
  node_ssh_settings:
    type: boolean
    description: Use the node's ssh configuration, user, key and known hosts where Ansible has no settings of its own.
    default: true
  vault_password:
    type: string
    description: Password for Ansible Vault.
    secret: true
  vault_passwords:
    type: object
    description: Passwords for Ansible Vault, by vault ID.
    additionalProperties:
      type: string
    secret: true
  cwd:
    type: string
    description: Directory in which Ansible looks for ansible.cfg, and at which relative paths start.
  timeout:
    default: 3600
