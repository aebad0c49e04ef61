{{- /* Random values in templates would differ in each rendering, so a Job generates them in the cluster. */ -}}
{{- define "squall.createSecretsMetadata" -}}
{{ include "squall.metadata" (initial .) }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}

{{- $authority := .Values.certificateAuthority -}}
{{- $needsAuthority := and (include "squall.isCluster" .) (not $authority.secretName) (not $authority.certManager) -}}
{{- if or $needsAuthority (not .Values.adminPasswordSecret.name) }}
{{- /* The extras may refer to objects of the release, which don't exist yet. */}}
{{- $pod := omit (include "squall.workload" (list . "create-secrets") | fromJson) "extraEnvFrom" "extraInitContainers" }}
{{- $_ := set $pod "serviceAccountName" $pod.name }}
{{- $_ = set $pod "automountServiceAccountToken" true }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "squall.createSecretsMetadata" (list . $pod.name -2) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "squall.createSecretsMetadata" (list . $pod.name -2) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "squall.createSecretsMetadata" (list . $pod.name -1) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $pod.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $pod.name }}, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "squall.createSecretsMetadata" (list . $pod.name 0) | nindent 2 }}
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 900
  template:
    metadata: {{- include "squall.podMetadata" (list . $pod) | nindent 6 }}
    spec:
      {{- include "squall.podSpec" (list . $pod) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: create-secrets
          {{- include "squall.container" (list . $pod) | nindent 10 }}
          command: {{- list "python3" "-c" (.Files.Get "files/create_secrets.py") | toYaml | nindent 12 }}
          env:
            {{- if not .Values.adminPasswordSecret.name }}
            - {name: ADMIN_SECRET, value: {{ (include "squall.adminSecret" . | fromJson).name }}}
            {{- end }}
            {{- if $needsAuthority }}
            - {name: CA_SECRET, value: {{ include "squall.caSecretName" . }}}
            {{- end }}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {medium: Memory}}]
{{- end }}
