{{/* The key of a path in a ConfigMap, whose keys have no slashes. */}}
{{- define "squall.fileKey" -}}
{{- printf "%s-%s" (sha256sum . | trunc 8) (regexReplaceAll "[^\\w.-]" (base .) "_") | quote -}}
{{- end -}}

{{/* The content of a file that the values give as text or as YAML. */}}
{{- define "squall.fileContent" -}}
{{- kindIs "string" . | ternary . (printf "%s\n" (toYaml .)) -}}
{{- end -}}

{{/* The files of the values `packs` and `rbac`. */}}
{{- define "squall.contentMounts" -}}
- {name: squall-configs, mountPath: /run/squall/configs, readOnly: true}
- {name: squall-overrides, mountPath: /run/squall/overrides, readOnly: true}
{{- if .Values.rbac.enabled }}
{{- range list "roles" "assignments" "mappings" }}
- {name: squall-{{ . }}, mountPath: /run/squall/rbac/{{ . }}, readOnly: true}
{{- end }}
{{- end }}
{{- end -}}

{{- define "squall.contentVolumes" -}}
{{- $fullname := include "squall.fullname" . -}}
- name: squall-configs
  projected:
    defaultMode: 288 # 0440
    sources:
      - secret: {name: {{ $fullname }}-configs}
      {{- range .Values.packs.configSecretNames }}
      - secret: {name: {{ quote . }}}
      {{- end }}
- {name: squall-overrides, configMap: {name: {{ $fullname }}-overrides}}
{{- if .Values.rbac.enabled }}
{{- range list "roles" "assignments" "mappings" }}
- {name: squall-{{ . }}, configMap: {name: {{ $fullname }}-{{ . }}}}
{{- end }}
{{- end }}
{{- end -}}
