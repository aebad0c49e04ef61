{{- range include "squall.nodes" . | fromJsonArray }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "squall.metadata" (list $ .name .selector) | nindent 2 }}
data:
  squall.toml: | {{- include "squall.config" (list $ .) | nindent 4 }}
{{- end }}
{{- with include "squall.serverUrls" . | fromJson }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "squall.metadata" (list $ (printf "%s-urls" (include "squall.fullname" $))) | nindent 2 }}
data: {{- toYaml . | nindent 2 }}
{{- end }}
