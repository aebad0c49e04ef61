{{- define "squall.backupSettings" -}}
command: [bash, -c, {{ .Files.Get "files/backup.sh" | toJson }}, backup{{ if .Values.backup.withKey }}, --with-key{{ end }}]
extraEnv:
  - {name: PREFIX, value: {{ include "squall.fullname" . | quote }}}
  - {name: KEEP, value: {{ int .Values.backup.keep | quote }}}
  - name: KEY_PLACE
    {{- with .Values.datastoreKeySecret.name }}
    value: the Secret {{ . }}
    {{- else }}
    value: /var/lib/squall/datastore-key.json in the pod {{ include "squall.fullname" . }}-0
    {{- end }}
# Only pods on the same machine can share the server's volume.
affinity:
  podAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            statefulset.kubernetes.io/pod-name: {{ include "squall.fullname" . }}-0
{{- end -}}

{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "squall.metadata" (list . (printf "%s-backup" (include "squall.fullname" .))) | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: {{ quote .Values.backup.timeZone }}
  suspend: {{ not (empty .Values.restore.archive) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
      template: {{- include "squall.archivePod" (list . "backup" (include "squall.backupSettings" . | fromYaml)) | nindent 8 }}
{{- end }}
