{{- /* The servers read these again when they change, so they aren't part of the pods' checksum. */ -}}
{{- $files := pick .Values.packs "configs" "overrides" }}
{{- if .Values.rbac.enabled }}{{ $files = merge $files (pick .Values.rbac "roles" "assignments" "mappings") }}{{ end }}
{{- range $kind := list "configs" "overrides" "roles" "assignments" "mappings" }}
{{- if or $.Values.rbac.enabled (has $kind (list "configs" "overrides")) }}
{{- $isSecret := eq $kind "configs" }}
---
apiVersion: v1
kind: {{ ternary "Secret" "ConfigMap" $isSecret }}
metadata: {{- include "squall.metadata" (list $ (printf "%s-%s" (include "squall.fullname" $) $kind)) | nindent 2 }}
{{- with get $files $kind }}
data:
  {{- range $name, $content := . }}
  {{- if $content }}
  {{- $text := include "squall.fileContent" $content }}
  {{ quote $name }}: {{ ternary (b64enc $text) $text $isSecret | toJson }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
