{{- $metrics := .Values.metrics -}}
{{- if $metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "squall.metadata" (list . (include "squall.fullname" .) $metrics.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "squall.selector" . | nindent 6 }}
      squall/node: "true"
  endpoints:
    - port: http
      interval: {{ $metrics.serviceMonitor.interval }}
      {{- if $metrics.tokenSecret.name }}
      authorization:
        credentials: {{ toJson $metrics.tokenSecret }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "squall.metricsJob" . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- if $metrics.prometheusRule.enabled }}
{{- /* Each metric is limited to this release, so that two releases don't raise each other's alerts. */}}
{{- $job := printf "job=%q" (include "squall.metricsJob" .) }}
{{- $alerts := .Files.Get "files/alerts.yml" | fromYaml }}
{{- range $alerts.groups }}
  {{- range .rules }}
    {{- $scoped := regexReplaceAll "\\bsquall_\\w+" .expr (printf "${0}{%s}" $job) | replace "}{" "," }}
    {{- $_ := set . "expr" (replace "job=\"squall\"" $job $scoped) }}
    {{- $_ = set .labels "namespace" $.Release.Namespace }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "squall.metadata" (list . (include "squall.fullname" .) $metrics.prometheusRule.labels $metrics.serviceMonitor.labels) | nindent 2 }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
{{- end }}
