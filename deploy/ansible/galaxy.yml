namespace: squall
name: squall
version: 0.6.0
readme: README.md
authors:
  - the authors of Squall
description: Installs and operates Squall, event-driven automation compatible with StackStorm
license:
  - Apache-2.0
tags:
  - automation
  - infrastructure
build_ignore:
  - .ansible
  - tests
  - "*.tar.gz"
