{{/* The template of a pod with the first server's configuration and volume, and the archives. Takes (root, component, overrides). */}}
{{- define "squall.archivePod" -}}
{{- $root := first . -}}
{{- $server := omit $root.Values.server "affinity" "podLabels" -}}
{{- $pod := include "squall.workload" (list $root (index . 1) (dict "affinity" nil) $server $root.Values.backup (last .)) | fromJson -}}
{{- $context := list $root $pod -}}
metadata: {{- include "squall.podMetadata" $context | nindent 2 }}
spec:
  {{- include "squall.podSpec" $context | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: {{ $pod.component }}
      {{- include "squall.container" $context | nindent 6 }}
      command: {{- toYaml $pod.command | nindent 8 }}
      env: {{- include "squall.nodeEnv" $context | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/squall}
        - {name: backups, mountPath: /backups}
        {{- include "squall.nodeVolumeMounts" $context | nindent 8 }}
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: {{ include "squall.dataVolume" $root }}-{{ include "squall.fullname" $root }}-0
    - name: backups
      persistentVolumeClaim:
        claimName: {{ quote $root.Values.backup.existingClaim }}
    {{- include "squall.nodeVolumes" $context | nindent 4 }}
{{- end -}}
