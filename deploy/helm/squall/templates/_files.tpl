{{/* The key of a path in a ConfigMap, whose keys have no slashes. */}}
{{- define "squall.fileKey" -}}
{{- printf "%s-%s" (sha256sum . | trunc 8) (regexReplaceAll "[^\\w.-]" (base .) "_") | quote -}}
{{- end -}}

{{/* The content of a file that the values give as text or as YAML. */}}
{{- define "squall.fileContent" -}}
{{- kindIs "string" . | ternary . (printf "%s\n" (toYaml .)) -}}
{{- end -}}
