---
name: copy
description: Streams a file from one host through the node to others. The copy appears only once its checksum matches.
runner_type: remote-copy
enabled: true
