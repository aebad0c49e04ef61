# yaml-language-server: $schema=./.schemas/pack.json
ref: "PACK_REF"
name: "PACK_REF"
description: Welcomes new users.
version: 0.1.0
author: PACK_AUTHOR
edition: 2
# What the pack's code may do through the API, including the commands of its workflows and rules.
permissions: [own_keys]
permissions_cover_commands: true
