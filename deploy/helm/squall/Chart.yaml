apiVersion: v2
name: squall
description: Event-driven automation that is compatible with StackStorm
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.27.0-0"
keywords: [automation, stackstorm, workflows, runbooks]
