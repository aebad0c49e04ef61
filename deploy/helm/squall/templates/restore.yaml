{{- define "squall.restoreSettings" -}}
extraEnv: [{name: NODES, value: {{ include "squall.fullname" . }}-nodes.{{ include "squall.domain" . }}.}]
command:
  - bash
  - -c
  - {{ .Files.Get "files/restore.sh" | toJson }}
  - restore
  - {{ printf "/backups/%s" .Values.restore.archive | quote }}
{{- with .Values.restore.keySecret }}
{{- if .name }}
  - --key=/run/squall/restore/{{ .key }}
extraVolumeMounts: [{name: restore-key, mountPath: /run/squall/restore, readOnly: true}]
extraVolumes: [{name: restore-key, secret: {secretName: {{ quote .name }}}}]
{{- end }}
{{- end }}
{{- end -}}

{{- if .Values.restore.archive }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "squall.metadata" (list . (printf "%s-restore" (include "squall.fullname" .))) | nindent 2 }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "squall.archivePod" (list . "restore" (include "squall.restoreSettings" . | fromYaml)) | nindent 4 }}
---
{{- /* A rollback to this revision would stop all nodes and report success. Helm's error shows the name of the Job. */}}
{{- $pod := include "squall.workload" (list . "no-rollback-to-restore") | fromJson }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "squall.metadata" (list . $pod.name) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    metadata: {{- include "squall.podMetadata" (list . $pod) | nindent 6 }}
    spec:
      {{- include "squall.podSpec" (list . (omit $pod "extraInitContainers")) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: reject
          {{- include "squall.container" (list . $pod) | nindent 10 }}
          command:
            - sh
            - -c
            - >-
              echo "This revision only stops the nodes for a restore, so nothing was changed. Helm rejects upgrades until
              you roll back to another revision. To keep the present state, name the one that is deployed."; exit 1
{{- end }}
