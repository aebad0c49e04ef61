---
name: install
description: Installs or upgrades packs and their dependencies on every node, and registers their content.
runner_type: orquesta
enabled: true
parameters:
  packs:
    type: "array"
    items: {"type": "string"}
    required: true
    description: >-
      Packs by name in the index, GitHub owner/repository, git URL or directory on the node. Append =VERSION for a
      version, tag or branch, as in slack=2.1.0. For a pack in a folder of a repository, write URL//FOLDER.
  register:
    type: "string"
    default: "all"
    description: >-
      Kinds of content to register, separated by commas, or "all". Kinds include actions, aliases, configs, policies,
      rules, sensors and triggers.
  env:
    type: "object"
    description: >-
      Extra environment variables for git and pip, such as {"PIP_INDEX_URL": "https://pypi.example.org/simple"}.
    required: false
  force:
    type: "boolean"
    description: >-
      Accept packs that declare themselves incompatible with this version, and skip files that can't be registered.
    required: false
    default: false
  skip_dependencies:
    type: "boolean"
    description: Install only the named packs, not those that they depend on.
    required: false
    default: false
  keep_removed:
    type: "boolean"
    description: Keep the resources whose files the new version no longer has.
  keep_disabled:
    type: "boolean"
    description: Leave resources disabled that users have disabled, unless the value in their files has changed.
  timeout:
    default: 600
    required: false
    description: Seconds after which the installation is stopped and undone.
    type: "integer"
  python:
    type: "string"
    description: "Interpreter of the packs: an absolute path, or a name in each node's PATH. Updates keep it."
  override_requirements:
    type: "array"
    items: {"type": "string"}
    description: Requirements such as lxml>=5. Each replaces the packs' own for that package, or is added.
  exclude_requirements:
    type: "array"
    items: {"type": "string"}
    description: Names of packages to drop from the packs' requirements.
  reset_python:
    type: "boolean"
    description: First drop the stored interpreter, overrides and exclusions.
  only_packs:
    type: "array"
    items: {"type": "string"}
    description: Refuse other packs than these, and directories on the node. The API sets it for a team's maintainers.
