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
spec:
  backoffLimit: 1
  activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "squall.archivePod" (list . "restore" (include "squall.restoreSettings" . | fromYaml)) | nindent 4 }}
{{- end }}
