{{- /* Rejects combinations of values that the schema can't explain well. Renders nothing. */ -}}
{{- $isCluster := include "squall.isCluster" . -}}
{{- $replicas := include "squall.replicas" . | int -}}

{{- range keys .Values | sortAlpha -}}
  {{- if hasPrefix "st2" . -}}
    {{- fail (printf "%s is a value of StackStorm's chart: see docs/operations/kubernetes.md#move-from-stackstorms-chart" .) -}}
  {{- end -}}
{{- end -}}
{{- range $section, $kinds := dict "packs" (list "configs" "overrides") "rbac" (list "roles" "assignments" "mappings") -}}
  {{- range $kind := $kinds -}}
    {{- range $name, $content := get (get $.Values $section) $kind | default dict -}}
      {{- if not (regexMatch `^[\w.-]+\.yaml$` $name) -}}
        {{- fail (printf "%s.%s: %q must be a file name that ends in .yaml, with only letters, digits, '.', '-' and '_'" $section $kind $name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* Takes (name, value). Helm reads the numbers of files as floats, which have 53 bits. */ -}}
{{- define "squall.checkNumbers" -}}
  {{- $value := last . -}}
  {{- if or (kindIs "map" $value) (kindIs "slice" $value) -}}
    {{- range $key, $inner := $value }}{{ include "squall.checkNumbers" (list (printf "%s.%v" (first $) $key) $inner) }}{{ end -}}
  {{- else if and (kindIs "float64" $value) (or (ge $value 9007199254740992.0) (le $value -9007199254740992.0)) -}}
    {{- fail (printf "%s: Helm rounds a number of this size. Put it in quotes, or give the whole file as text" (first .)) -}}
  {{- end -}}
{{- end -}}
{{- range $name, $value := omit .Values "global" }}{{ include "squall.checkNumbers" (list $name $value) }}{{ end -}}

{{- $missing := list -}}
{{- $isAnySet := false -}}
{{- range $name, $server := pick .Values "mongodb" "rabbitmq" "postgresql" -}}
  {{- if and .url .urlSecret.name }}{{ fail (printf "set either %s.url or %s.urlSecret, not both" $name $name) }}{{ end -}}
  {{- if not (or .url .urlSecret.name) }}{{ $missing = append $missing (printf "%s.url" $name) }}{{ end -}}
  {{- $isAnySet = or $isAnySet .url .urlSecret.name .username .passwordSecret.name -}}
{{- end -}}
{{- if and $missing (or $isAnySet (gt $replicas 1)) -}}
  {{- fail (printf "a cluster needs MongoDB, RabbitMQ and PostgreSQL: set %s (or urlSecret)" (join ", " $missing)) -}}
{{- end -}}
{{- if and $isCluster (eq $replicas 1) }}{{ fail "server.replicas must be 3 or 5 in a cluster" }}{{ end -}}

{{- range $name, $pool := .Values.pools -}}
  {{- if not (regexMatch "^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$" $name) -}}
    {{- fail (printf "pools.%s: a name has up to 63 lowercase letters and digits, with '-' or '_' between them" $name) -}}
  {{- end -}}
  {{- if and (not $isCluster) (or $pool (ne $name "default")) (dig "enabled" true $pool) -}}
    {{- fail (printf "pools.%s needs a cluster: set mongodb, rabbitmq and postgresql. A single node runs actions itself" $name) -}}
  {{- end -}}
{{- end -}}
{{- range $name, $pool := include "squall.pools" . | fromJson -}}
  {{- $scaling := $pool.autoscaling -}}
  {{- if $scaling.enabled -}}
    {{- if gt $scaling.minReplicas $scaling.maxReplicas -}}
      {{- fail (printf "pools.%s.autoscaling.minReplicas exceeds maxReplicas" $name) -}}
    {{- else if and (eq $scaling.provider "keda") (not $scaling.prometheusUrl) -}}
      {{- fail (printf "pools.%s.autoscaling.prometheusUrl is required for KEDA" $name) -}}
    {{- else if and (eq $scaling.provider "keda") (not $.Values.metrics.serviceMonitor.enabled) (not ($scaling.triggerMetadata).query) -}}
      {{- fail (printf "pools.%s.autoscaling needs metrics.serviceMonitor.enabled, or a triggerMetadata.query for your own scrape job" $name) -}}
    {{- else if and (not $scaling.minReplicas) (or (eq $scaling.provider "hpa") (eq $name "default")) -}}
      {{- fail (printf "pools.%s.autoscaling.minReplicas can be 0 only with KEDA, and not in the pool default" $name) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- if and .Values.ingress.enabled (not .Values.ingress.hosts) }}{{ fail "ingress.hosts needs a host name" }}{{ end -}}
{{- if and .Values.apply.files (not .Values.apply.manifest) }}{{ fail "apply.files needs apply.manifest" }}{{ end -}}
{{- if and (or .Values.backup.enabled .Values.restore.archive) (not .Values.backup.existingClaim) -}}
  {{- fail "backup.existingClaim must name the PersistentVolumeClaim for the archives" -}}
{{- end -}}
{{- if and (not .Values.rbac.enabled) (or .Values.rbac.roles .Values.rbac.mappings (omit (default dict .Values.rbac.assignments) "st2admin.yaml" "stanley.yaml")) -}}
  {{- fail "roles, assignments and mappings have no effect without rbac.enabled" -}}
{{- end -}}
{{- $roles := list "admin" "observer" "system_admin" -}}
{{- range $kind := list "roles" "assignments" "mappings" -}}
  {{- range $name, $content := get $.Values.rbac $kind | default dict -}}
    {{- $definition := include "squall.fileContent" (default dict $content) | fromYaml -}}
    {{- with $definition.Error }}{{ fail (printf "rbac.%s: %s isn't valid YAML: %s" $kind $name .) }}{{ end -}}
    {{- if eq $kind "roles" -}}
      {{- $roles = append $roles $definition.name -}}
    {{- else if not (kindIs "slice" (default list $definition.roles)) -}}
      {{- fail (printf "rbac.%s: the roles in %s must be a list" $kind $name) -}}
    {{- else if dig "enabled" true $definition -}}
      {{- range $definition.roles -}}
        {{- if not (has . $roles) }}{{ fail (printf "rbac.%s: %s names the role %v, which isn't in rbac.roles" $kind $name .) }}{{ end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range include "squall.nodes" . | fromJsonArray -}}
  {{- $runsActions := or .pool (not (hasKey (include "squall.pools" $ | fromJson) "default")) -}}
  {{- $isRoot := include "squall.isRoot" (list $ .) -}}
  {{- if and $.Values.rbac.enabled $runsActions (not $isRoot) (dig "config" "system" "user_required" true .) -}}
    {{- fail "without root, actions can read their node's secrets and so bypass RBAC. Set config.system.user_required=false to accept that, or see docs/operations/kubernetes.md#isolate-actions" -}}
  {{- end -}}
{{- end -}}

{{- /* `lookup` finds nothing without a connection to the cluster, as in `helm template`. */ -}}
{{- if and .Values.restore.archive .Release.IsInstall (lookup "v1" "ServiceAccount" .Release.Namespace "default") -}}
  {{- fail "install the release first, then set restore.archive in an upgrade" -}}
{{- end -}}
{{- with (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "squall.fullname" .)).spec -}}
  {{- if ne (first .volumeClaimTemplates).metadata.name (include "squall.dataVolume" $) -}}
    {{- fail "a release can't change between a single node and a cluster. Pass its values again, or restore a backup to a new release" -}}
  {{- else if gt (int .replicas) $replicas -}}
    {{- fail (printf "the cluster has %d voters: set server.replicas, or remove voters first (docs/operations/kubernetes.md#change-the-number-of-voters)" (int .replicas)) -}}
  {{- end -}}
{{- end -}}
