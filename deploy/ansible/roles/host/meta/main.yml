---
galaxy_info:
  author: the authors of Squall
  description: Facts about a host, and the packages for all of its roles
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
