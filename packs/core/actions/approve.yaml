---
name: approve
description: Waits for a person's approval. Succeeds if approved, and fails if rejected or expired.
runner_type: approval
enabled: true
