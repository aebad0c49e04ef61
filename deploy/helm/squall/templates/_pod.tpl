{{/* Parts of all pods. Each takes (root, workload). */}}

{{- define "squall.isRoot" -}}
{{- $contexts := list (last .).podSecurityContext (last .).securityContext | compact -}}
{{- $user := "" -}}
{{- range $contexts }}{{ $user = dig "runAsUser" $user . }}{{ end -}}
{{- if eq (toString $user) "0" }}true{{ end -}}
{{- end -}}

{{- define "squall.podMetadata" -}}
{{- $pod := last . -}}
labels: {{- merge dict $pod.selector (default dict $pod.podLabels) (default dict $pod.commonLabels) | toYaml | nindent 2 }}
{{- with $pod.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "squall.podSpec" -}}
{{- $pod := last . -}}
serviceAccountName: {{ $pod.serviceAccountName | default (include "squall.serviceAccountName" (first .)) | quote }}
automountServiceAccountToken: {{ dig "automountServiceAccountToken" (not (empty ((($pod.config).secrets).vault).kubernetes)) $pod }}
{{- /* The variables of a Service named squall would look like configuration. */}}
enableServiceLinks: false
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" "runtimeClassName" "hostAliases" "dnsConfig" }}
{{- with get $pod $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- with $pod.podSecurityContext }}
securityContext: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $pod.extraInitContainers }}
initContainers: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "squall.container" -}}
{{- $pod := last . -}}
{{- with $pod.image -}}
image: "{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default (first $).Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
terminationMessagePolicy: FallbackToLogsOnError
{{- range $key, $value := dict "securityContext" $pod.securityContext "resources" $pod.resources "envFrom" $pod.extraEnvFrom }}
{{- with $value }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "squall.env" -}}
{{- $home := empty (include "squall.isRoot" .) | ternary "/home/stanley" "/root" -}}
{{- $names := list -}}
{{- $variables := list -}}
{{- /* The API server rejects a name that occurs twice, so only the last one stays. */ -}}
{{- range prepend ((last .).extraEnv | default list) (dict "name" "HOME" "value" $home) | reverse -}}
  {{- if not (has .name $names) }}{{ $variables = prepend $variables . }}{{ end -}}
  {{- $names = append $names .name -}}
{{- end -}}
{{- toYaml $variables -}}
{{- end -}}

{{- define "squall.volumeMounts" -}}
- {name: tmp, mountPath: /tmp}
- {name: home, mountPath: /home/stanley}
{{- if include "squall.isRoot" . }}
- {name: root-home, mountPath: /root}
{{- end }}
{{- with (last .).extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "squall.volumes" -}}
- {name: tmp, emptyDir: {}}
- {name: home, emptyDir: {}}
{{- if include "squall.isRoot" . }}
- {name: root-home, emptyDir: {}}
{{- end }}
{{- with (last .).extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}
