{{- $hasConfigs := or .Values.packs.configs .Values.packs.configSecretNames }}
{{- if and (or .Values.apply.manifest $hasConfigs .Values.rbac.enabled) (not .Values.restore.archive) }}
{{- $pod := include "squall.workload" (list . "apply" .Values.apply) | fromJson }}
{{- $context := list . $pod }}
{{- $files := merge (dict "squall.yaml" .Values.apply.manifest) (default dict .Values.apply.files) }}
{{- if $pod.manifest }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "squall.metadata" (list . $pod.name) | nindent 2 }}
data:
  {{- range $path, $content := $files }}
  {{ include "squall.fileKey" $path }}: {{ include "squall.fileContent" $content | toJson }}
  {{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "squall.metadata" (list . $pod.name) | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- /* A rollout may stop the node that carries out the run. */}}
  backoffLimit: 2
  podFailurePolicy:
    rules: [{action: FailJob, onExitCodes: {containerName: apply, operator: In, values: [3]}}]
  activeDeadlineSeconds: {{ int $pod.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata: {{- include "squall.podMetadata" $context | nindent 6 }}
    spec:
      {{- include "squall.podSpec" $context | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: apply
          {{- include "squall.container" $context | nindent 10 }}
          command:
            {{- list "python3" "-uc" (.Files.Get "files/apply.py") | toYaml | nindent 12 }}
            {{- if $pod.prune }}
            - --prune
            {{- end }}
          env:
            - {name: ST2_BASE_URL, value: {{ include "squall.serviceUrl" . | quote }}}
            {{- if $pod.apiKeySecret.name }}
            - {name: ST2_API_KEY, valueFrom: {secretKeyRef: {{ toJson $pod.apiKeySecret }}}}
            {{- else if or $pod.manifest (and $hasConfigs (include "squall.hasAdmin" .)) }}
            - {name: ADMIN_PASSWORD, valueFrom: {secretKeyRef: {{ include "squall.adminSecret" . }}}}
            {{- end }}
            {{- include "squall.env" $context | nindent 12 }}
          volumeMounts:
            {{- if $pod.manifest }}
            - {name: squall-apply, mountPath: /run/squall/apply, readOnly: true}
            {{- end }}
            {{- include "squall.contentMounts" . | nindent 12 }}
            {{- include "squall.volumeMounts" $context | nindent 12 }}
      volumes:
        {{- if $pod.manifest }}
        - name: squall-apply
          configMap:
            name: {{ $pod.name }}
            items:
              {{- range $path, $content := $files }}
              - key: {{ include "squall.fileKey" $path }}
                path: {{ quote $path }}
                {{- if hasPrefix "#!" (toString $content) }}
                mode: 493 # 0755
                {{- end }}
              {{- end }}
        {{- end }}
        {{- include "squall.contentVolumes" . | nindent 8 }}
        {{- include "squall.volumes" $context | nindent 8 }}
{{- end }}
