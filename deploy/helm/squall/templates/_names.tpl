{{/* Prefix of all names. The limit leaves room for the suffixes of StatefulSets and CronJobs. */}}
{{- define "squall.fullname" -}}
{{- $name := contains "squall" .Release.Name | ternary .Release.Name (printf "%s-squall" .Release.Name) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- include "squall.dnsLabel" (list $name 40) -}}
{{- end -}}

{{/* Takes (name, length). A name that has to change gets a hash, so that different names stay different. */}}
{{- define "squall.dnsLabel" -}}
{{- $name := first . -}}
{{- if and (le (len $name) (last .)) (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name) -}}
{{- $name -}}
{{- else -}}
{{- $valid := regexReplaceAll "^([0-9])" (regexReplaceAll "[._]" $name "-") "s${1}" -}}
{{- printf "%s-%s" (trunc (sub (last .) 7 | int) $valid | trimAll "-") (sha256sum $name | trunc 6) -}}
{{- end -}}
{{- end -}}

{{- define "squall.isCluster" -}}
{{- if or .Values.mongodb.url .Values.mongodb.urlSecret.name }}true{{ end -}}
{{- end -}}

{{- define "squall.replicas" -}}
{{- .Values.server.replicas | default (empty (include "squall.isCluster" .) | ternary 1 3) -}}
{{- end -}}

{{/* A voter must not start on the volume of a single node, nor the reverse, so their claims have different names. */}}
{{- define "squall.dataVolume" -}}
{{- if include "squall.isCluster" . }}voter{{ else }}data{{ end -}}
{{- end -}}

{{- define "squall.domain" -}}
{{- .Release.Namespace }}.svc.{{ .Values.clusterDomain -}}
{{- end -}}

{{- define "squall.serviceUrl" -}}
http://{{ include "squall.fullname" . }}.{{ include "squall.domain" . }}:{{ .Values.service.port }}
{{- end -}}

{{- define "squall.webUrl" -}}
{{- if ((.Values.config).api).web_url -}}
{{- .Values.config.api.web_url -}}
{{- else if and .Values.ingress.enabled .Values.ingress.hosts -}}
http{{ if .Values.ingress.tls }}s{{ end }}://{{ first .Values.ingress.hosts }}
{{- else -}}
{{- include "squall.serviceUrl" . -}}
{{- end -}}
{{- end -}}

{{- define "squall.serviceAccountName" -}}
{{- .Values.serviceAccount.name | default (ternary (include "squall.fullname" .) "default" .Values.serviceAccount.create) -}}
{{- end -}}

{{- define "squall.hasAdmin" -}}
{{- if eq ((((include "squall.server" . | fromJson).config).auth).backend | default "flat_file") "flat_file" }}true{{ end -}}
{{- end -}}

{{- define "squall.adminSecret" -}}
{{- if .Values.adminPasswordSecret.name -}}
{{- toJson .Values.adminPasswordSecret -}}
{{- else -}}
{{- dict "name" (printf "%s-admin" (include "squall.fullname" .)) "key" "password" | toJson -}}
{{- end -}}
{{- end -}}

{{- define "squall.caSecretName" -}}
{{- .Values.certificateAuthority.secretName | default (printf "%s-ca" (include "squall.fullname" .)) -}}
{{- end -}}

{{/* Prometheus' label `job`, which tells the metrics of releases apart. */}}
{{- define "squall.metricsJob" -}}
{{- .Release.Namespace }}/{{ include "squall.fullname" . -}}
{{- end -}}

{{- define "squall.selector" -}}
app.kubernetes.io/name: squall
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Takes (root, name), and optionally more labels. */}}
{{- define "squall.metadata" -}}
{{- $root := first . -}}
{{- $labels := include "squall.selector" $root | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/version" $root.Chart.AppVersion -}}
{{- $_ = set $labels "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ = set $labels "helm.sh/chart" (printf "squall-%s" $root.Chart.Version | replace "+" "_") -}}
{{- range append (slice . 2) $root.Values.commonLabels }}{{ $labels = merge $labels (default dict .) }}{{ end -}}
name: {{ index . 1 | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels: {{- toYaml $labels | nindent 2 }}
{{- end -}}
