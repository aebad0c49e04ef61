---
galaxy_info:
  author: the authors of Squall
  description: HAProxy or nginx with TLS before the nodes
  license: Apache-2.0
  min_ansible_version: "2.15"
  platforms:
    - name: Debian
      versions:
        - bookworm
        - trixie
    - name: EL
      versions:
        - "9"
dependencies:
  - role: squall.squall.settings
