{{- $server := include "squall.server" . | fromJson -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "squall.metadata" (list . $server.name $server.selector) | nindent 2 }}
spec:
  replicas: {{ if .Values.restore.archive }}0{{ else }}{{ include "squall.replicas" . }}{{ end }}
  serviceName: {{ $server.name }}-nodes
  {{- /* No voter is ready without the others. Updates still replace one pod at a time. */}}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- toYaml $server.selector | nindent 6 }}
  template: {{- include "squall.nodePod" (list . $server) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ include "squall.dataVolume" . }}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        {{- with $server.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote $server.persistence.size }}
