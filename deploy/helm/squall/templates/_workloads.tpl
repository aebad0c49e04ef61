{{/*
A workload is the settings of one kind of pod, after all defaults, with its `name`, `component` and `selector`.
Templates can return only text, so these return JSON.
*/}}

{{/* Takes (target, overrides), and changes the target. Unlike in `mergeOverwrite`, null removes a key. */}}
{{- define "squall.override" -}}
{{- $target := first . -}}
{{- range $key, $value := last . -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $target $key -}}
  {{- else if and (kindIs "map" $value) (kindIs "map" (get $target $key)) -}}
    {{- include "squall.override" (list (get $target $key) $value) -}}
  {{- else -}}
    {{- $_ := set $target $key (deepCopy $value) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The level of the pods that share a server's volume. Without one, each would relabel the volume for itself. */}}
{{- define "squall.seLinuxLevel" -}}
{{- $hash := printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | adler32sum | int64 -}}
s0:c{{ mod $hash 512 }},c{{ add 512 (mod (div $hash 65536) 512) }}
{{- end -}}

{{/*
Whether the pools' objects are left out, to stop their runners for a restore. Helm deletes them, while setting `replicas`
would conflict with an autoscaler in Helm 4. Argo CD, which renders every sync as an installation, deletes nothing by
default, so it gets objects that are scaled to zero.
*/}}
{{- define "squall.omitsPools" -}}
{{- if and .Values.restore.archive .Release.IsUpgrade }}true{{ end -}}
{{- end -}}

{{/* Takes (root, component, overrides...). */}}
{{- define "squall.workload" -}}
{{- $root := first . -}}
{{- $component := index . 1 -}}
{{- $workload := omit $root.Values "server" "pools" "apply" "backup" "rbac" "extraObjects" | toJson | fromJson -}}
{{- range $own := slice . 2 | compact -}}
  {{- $own = deepCopy $own -}}
  {{- range list "extraEnv" "extraEnvFrom" "extraVolumes" "extraVolumeMounts" "extraInitContainers" "extraContainers" -}}
    {{- $_ := set $own . (concat (get $workload . | default list) (get $own . | default list)) -}}
  {{- end -}}
  {{- /* A digest belongs to one image. */ -}}
  {{- if or ($own.image).repository ($own.image).tag }}{{ $_ := unset $workload.image "digest" }}{{ end -}}
  {{- include "squall.override" (list $workload $own) -}}
{{- end -}}
{{- $security := default dict $workload.podSecurityContext -}}
{{- if $root.Values.platformAssignsIds -}}
  {{- $_ := set $workload "podSecurityContext" (omit $security "runAsUser" "runAsGroup" "fsGroup") -}}
{{- else if has $component (list "server" "backup" "restore") -}}
  {{- /* OpenShift gives a namespace one level, and rejects others. Values without a user suggest such a platform. */ -}}
  {{- if not (or (kindIs "invalid" $security.runAsUser) ($root.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
    {{- $_ := set $security "seLinuxOptions" (merge (default dict $security.seLinuxOptions) (dict "level" (include "squall.seLinuxLevel" $root))) -}}
  {{- end -}}
{{- end -}}
{{- $_ := set $workload "component" $component -}}
{{- $_ = set $workload "name" (printf "%s-%s" (include "squall.fullname" $root) $component) -}}
{{- $_ = set $workload "selector" (set (include "squall.selector" $root | fromYaml) "app.kubernetes.io/component" $component) -}}
{{- toJson $workload -}}
{{- end -}}

{{- define "squall.server" -}}
{{- $server := include "squall.workload" (list . "server" .Values.server) | fromJson -}}
{{- /* No other pod can take the requests of a single node. */ -}}
{{- if not (include "squall.isCluster" .) }}{{ $_ := set $server "stopDelaySeconds" 0 }}{{ end -}}
{{- set $server "name" (include "squall.fullname" .) | toJson -}}
{{- end -}}

{{/* The workloads of the enabled pools, by pool. */}}
{{- define "squall.pools" -}}
{{- $pools := dict -}}
{{- range $name, $own := .Values.pools -}}
  {{- $pool := include "squall.workload" (list $ "runner" $.Values.poolDefaults $own) | fromJson -}}
  {{- if and (include "squall.isCluster" $) $pool.enabled -}}
    {{- $_ := set $pool "name" (include "squall.dnsLabel" (list (printf "%s-%s" $pool.name $name) 46)) -}}
    {{- $_ = set $pool "pool" $name -}}
    {{- $_ = set $pool "stopDelaySeconds" 0 -}}
    {{- $_ = set $pool.selector "squall/pool" $name -}}
    {{- $_ = set $pools $name $pool -}}
  {{- end -}}
{{- end -}}
{{- toJson $pools -}}
{{- end -}}

{{/* The list of all workloads that are nodes. */}}
{{- define "squall.nodes" -}}
{{- $nodes := list (include "squall.server" . | fromJson) -}}
{{- range include "squall.pools" . | fromJson }}{{ $nodes = append $nodes . }}{{ end -}}
{{- toJson $nodes -}}
{{- end -}}
