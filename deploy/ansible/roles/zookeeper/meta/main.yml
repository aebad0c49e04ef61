---
galaxy_info:
  author: the authors of Squall
  description: A ZooKeeper server that grants the permits of concurrency policies
  license: Apache-2.0
  min_ansible_version: "2.15"
  platforms:
    - name: Debian
      versions:
        - bookworm
        - trixie
dependencies:
  - role: squall.squall.settings
