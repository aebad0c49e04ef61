{{- range $name, $pool := include "squall.pools" . | fromJson }}
{{- with $pool.autoscaling }}
{{- if and .enabled (not (include "squall.omitsPools" $)) }}
---
{{- if eq .provider "keda" }}
{{- /* Running executions count too, or a busy pool would shrink as soon as its queue is empty. */}}
{{- $labels := printf "{job=%q,pool=%q}" (include "squall.metricsJob" $) $name }}
{{- $query := printf "max(squall_pool_executions_waiting%s) + max(squall_pool_executions_running%s)" $labels $labels }}
{{- $trigger := dict "serverAddress" .prometheusUrl "query" $query "threshold" (int .executionsPerPod | toString) "ignoreNullValues" "false" }}
{{- if $.Values.restore.archive }}
{{- /* Argo CD runs the restore once all objects are healthy, which a paused ScaledObject is not. */}}
{{- include "squall.override" (list . (dict "minReplicas" 0 "scaleDownDelaySeconds" 0 "triggerMetadata" (dict "query" "vector(0)"))) }}
{{- end }}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {{- include "squall.metadata" (list $ $pool.name $pool.selector) | nindent 2 }}
spec:
  scaleTargetRef: {name: {{ $pool.name }}}
  minReplicaCount: {{ int .minReplicas }}
  maxReplicaCount: {{ int .maxReplicas }}
  cooldownPeriod: {{ int .scaleDownDelaySeconds }}
  {{- if not .minReplicas }}
  {{- /* The pool exists only once a runner has started. */}}
  initialCooldownPeriod: 600
  {{- end }}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleDown: {stabilizationWindowSeconds: {{ int .scaleDownDelaySeconds }}}
  triggers:
    - type: prometheus
      metadata: {{- mergeOverwrite $trigger (default dict .triggerMetadata) | toYaml | nindent 8 }}
      {{- with .authenticationRef }}
      authenticationRef: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- else }}
{{- /* It leaves a Deployment without replicas alone, as a restore needs. */}}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {{- include "squall.metadata" (list $ $pool.name $pool.selector) | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $pool.name }}}
  minReplicas: {{ int .minReplicas }}
  maxReplicas: {{ int .maxReplicas }}
  behavior:
    scaleDown: {stabilizationWindowSeconds: {{ int .scaleDownDelaySeconds }}}
  metrics:
    - type: External
      external:
        metric:
          name: squall_pool_executions
          selector:
            matchLabels: {service: {{ include "squall.fullname" $ }}-nodes, pool: {{ quote $name }}}
        target: {type: AverageValue, averageValue: {{ int .executionsPerPod | quote }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
