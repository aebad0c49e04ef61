{{- range include "squall.pools" . | fromJson }}
{{- if not (include "squall.omitsPools" $) }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "squall.metadata" (list $ .name .selector) | nindent 2 }}
spec:
  {{- if $.Values.restore.archive }}
  replicas: 0
  {{- else if not .autoscaling.enabled }}
  replicas: {{ int .replicas }}
  {{- end }}
  strategy:
    type: RollingUpdate
    {{- /* With a required anti-affinity, there may be no machine for an additional pod. */}}
    rollingUpdate: {maxSurge: 25%, maxUnavailable: {{ eq .antiAffinity "required" | ternary 1 0 }}}
  selector:
    matchLabels: {{- toYaml .selector | nindent 6 }}
  template: {{- include "squall.nodePod" (list $ .) | nindent 4 }}
{{- end }}
{{- end }}
