{{- /* Kubernetes restarts a voter even while another one is down. Unlike `lookup`, a hook also works in Argo CD. */ -}}
{{- if and (include "squall.isCluster" .) (ne (toString .Values.checkVoters) "false") (not .Values.restore.archive) }}
{{- /* Argo CD also runs this before the first sync, when no object of the release exists. */}}
{{- $pod := omit (include "squall.workload" (list . "check-voters") | fromJson) "extraEnvFrom" "extraInitContainers" }}
{{- if .Values.serviceAccount.create }}{{ $_ := set $pod "serviceAccountName" "default" }}{{ end }}
{{- $_ := set $pod "automountServiceAccountToken" false }}
{{- $name := include "squall.fullname" . }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "squall.metadata" (list . $pod.name) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  template:
    metadata: {{- include "squall.podMetadata" (list . $pod) | nindent 6 }}
    spec:
      {{- include "squall.podSpec" (list . $pod) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check-voters
          {{- include "squall.container" (list . $pod) | nindent 10 }}
          command: {{- list "python3" "-c" (.Files.Get "files/check_voters.py") | toYaml | nindent 12 }}
          args:
            - {{ include "squall.replicas" . | quote }}
            {{- range until 5 }}
            - {{ $name }}-{{ . }}.{{ $name }}-nodes.{{ include "squall.domain" $ }}.:8080
            {{- end }}
{{- end }}
