{{/* The data of the Secret with the URLs that the values give directly. They may contain passwords. */}}
{{- define "squall.serverUrls" -}}
{{- $urls := dict -}}
{{- range $name, $server := pick .Values "mongodb" "rabbitmq" "postgresql" -}}
  {{- with $server.url }}{{ $_ := set $urls $name (join "\n" . | b64enc) }}{{ end -}}
{{- end -}}
{{- toJson $urls -}}
{{- end -}}

{{/* Maps each setting that names a secret file to the Secret and key with its content. Takes (root, workload). */}}
{{- define "squall.secretFiles" -}}
{{- $root := first . -}}
{{- $values := $root.Values -}}
{{- $files := dict
  "store.password_file" $values.mongodb.passwordSecret
  "bus.password_file" $values.rabbitmq.passwordSecret
  "workflow.password_file" $values.postgresql.passwordSecret
  "keyvalue.encryption_key_path" $values.datastoreKeySecret
  "ssh.key_file" (last .).sshKeySecret
  "telemetry.metrics_token_file" $values.metrics.tokenSecret -}}
{{- if and (not (last .).pool) (eq ((((last .).config).auth).backend | default "flat_file") "flat_file") -}}
  {{- $_ := set $files "auth.admin_password_file" (include "squall.adminSecret" $root | fromJson) -}}
  {{- $_ = set $files "auth.htpasswd_file" $values.htpasswdSecret -}}
{{- end -}}
{{- if include "squall.isCluster" $root -}}
  {{- range $name, $setting := dict "mongodb" "store.url_file" "rabbitmq" "bus.urls_file" "postgresql" "workflow.url_file" -}}
    {{- $server := get $values $name -}}
    {{- $own := dict "name" (printf "%s-urls" (include "squall.fullname" $root)) "key" $name -}}
    {{- $_ := set $files $setting (empty $server.url | ternary $server.urlSecret $own) -}}
  {{- end -}}
  {{- $_ := set $files "cluster.ca_file" (dict "name" (include "squall.caSecretName" $root) "key" "tls.crt") -}}
  {{- $_ = set $files "cluster.ca_key_file" (dict "name" (include "squall.caSecretName" $root) "key" "tls.key") -}}
{{- end -}}
{{- range $setting, $secret := $files }}{{ if not ($secret).name }}{{ $_ := unset $files $setting }}{{ end }}{{ end -}}
{{- toJson $files -}}
{{- end -}}

{{/* The settings that follow from other values, as YAML. Takes (root, workload). */}}
{{- define "squall.derivedSettings" -}}
{{- $root := first . -}}
{{- $node := last . -}}
node.data_dir: /var/lib/squall
node.stop_delay: {{ int $node.stopDelaySeconds }}s
node.stop_timeout: {{ int $node.drainSeconds }}s
{{- if kindIs "bool" $root.Values.rbac.enabled }}
rbac.enable: {{ $root.Values.rbac.enabled }}
{{- end }}
{{- range $setting, $secret := include "squall.secretFiles" . | fromJson }}
{{ $setting }}: /run/squall/secrets/{{ $setting }}
{{- end }}

{{- if $node.pool }}
node.roles: [runner, sensors]
runners.pools: [{{ quote $node.pool }}]
cluster.ephemeral: true
{{- else }}
content.configs_dir: /run/squall/configs
content.overrides_dir: /run/squall/overrides
{{- if $root.Values.rbac.enabled }}
rbac.definitions_dir: /run/squall/rbac
rbac.watch: true
{{- end }}
{{- if hasKey (include "squall.pools" $root | fromJson) "default" }}
node.roles: [api, scheduler, timers, raft, chatops]
{{- end }}
{{- end }}

{{- if include "squall.isCluster" $root }}
cluster.listen: "{{ ternary "[::]" "0.0.0.0" $root.Values.ipv6 }}:7300"
cluster.bootstrap_expect: {{ include "squall.replicas" $root }}
cluster.peers:
  {{- range include "squall.replicas" $root | int | until }}
  - {{ include "squall.fullname" $root }}-{{ . }}.{{ include "squall.domain" $root }}:7300
  {{- end }}
{{- range $name, $section := dict "mongodb" "store" "rabbitmq" "bus" "postgresql" "workflow" }}
{{- with (get $root.Values $name).username }}
{{ $section }}.username: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* A node's squall.toml. Takes (root, workload). */}}
{{- define "squall.config" -}}
{{- $root := first . -}}
{{- $config := dict "api" (dict "web_url" (include "squall.webUrl" $root)) -}}
{{- if $root.Values.ingress.enabled }}{{ $_ := set $config.api "allow_host" $root.Values.ingress.hosts }}{{ end -}}
{{- include "squall.override" (list $config (last .).config) -}}
{{- $derived := include "squall.derivedSettings" . | fromYaml -}}
{{- $reserved := list "node.name" "listen.combined" "cluster.advertise" "cluster.listen" "store.url" "bus.urls" "workflow.url" "rbac.enable" -}}
{{- range $setting := concat (keys $derived) $reserved | uniq | sortAlpha -}}
  {{- $path := splitList "." $setting -}}
  {{- $section := get $config (first $path) | default dict -}}
  {{- if hasKey $section (last $path) -}}
    {{- fail (printf "config.%s is set by the chart: see docs/operations/kubernetes.md#configure-nodes" $setting) -}}
  {{- else if hasKey $derived $setting -}}
    {{- $_ := set $config (first $path) (set $section (last $path) (get $derived $setting)) -}}
  {{- end -}}
{{- end -}}
{{- include "squall.toml" $config | trim -}}
{{- end -}}
