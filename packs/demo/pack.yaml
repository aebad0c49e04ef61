---
ref: demo
name: demo
description: Responds to "disk full" alerts with a check, an approval and a cleanup. It only pretends, and changes nothing.
version: 0.1.0
python_versions: ["3"]
author: Squall
edition: 2
email: packs@squall.example
