{{/* The pod template of a node. Takes (root, workload). */}}
{{- define "squall.nodePod" -}}
{{- $root := first . -}}
{{- $node := deepCopy (last .) -}}
{{- $context := list $root $node -}}
{{- $checksum := print (include "squall.config" .) (include "squall.serverUrls" $root) | sha256sum -}}
{{- $annotations := dict "checksum/config" $checksum "kubectl.kubernetes.io/default-container" "squall" -}}
{{- include "squall.override" (list $node (dict "podAnnotations" $annotations "podLabels" (dict "squall/node" "true"))) -}}
{{- if and (include "squall.isCluster" $root) (ne $node.antiAffinity "none") (not ($node.affinity).podAntiAffinity) -}}
  {{- include "squall.override" (list $node (include "squall.antiAffinity" $node | fromYaml)) -}}
{{- end -}}
{{- if or (include "squall.isRoot" .) (not $node.pool) -}}
  {{- $_ := set $node "extraInitContainers" (prepend (default list $node.extraInitContainers) (include "squall.prepareVolumes" . | fromYaml)) -}}
{{- end -}}
metadata: {{- include "squall.podMetadata" $context | nindent 2 }}
spec:
  {{- include "squall.podSpec" $context | nindent 2 }}
  {{- with $node.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ set . "labelSelector" (.labelSelector | default (dict "matchLabels" $node.selector)) | toJson }}
    {{- end }}
  {{- end }}
  {{- /* The node's other roles take up to 90 seconds to stop. */}}
  terminationGracePeriodSeconds: {{ add $node.stopDelaySeconds $node.drainSeconds 90 }}
  containers:
    - name: squall
      {{- include "squall.container" . | nindent 6 }}
      args: [server, --config, /etc/squall/squall.toml]
      env: {{- include "squall.nodeEnv" . | nindent 8 }}
      ports:
        - {name: http, containerPort: 8080}
        {{- if include "squall.isCluster" $root }}
        - {name: tcp-cluster, containerPort: 7300}
        {{- end }}
      {{- /* A rollout waits until the node is back in its group. Later, it gets requests as long as it can serve them. */}}
      {{- $started := print "ready?exclude=" (join "," $root.Values.startWithout) }}
      {{- $paths := dict "startupProbe" $started "readinessProbe" (empty $node.pool | ternary "serving" "ready") "livenessProbe" "live" }}
      {{- range $probe, $path := $paths }}
      {{- with get $node $probe }}
      {{ $probe }}:
        httpGet: {path: "/healthz/{{ $path }}", port: http}
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      volumeMounts:
        - {{ include "squall.dataMount" . }}
        {{- include "squall.nodeVolumeMounts" . | nindent 8 }}
    {{- with $node.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    {{- if $node.pool }}
    - {name: data, emptyDir: {}}
    {{- end }}
    {{- include "squall.nodeVolumes" . | nindent 4 }}
{{- end -}}

{{- define "squall.dataMount" -}}
{name: {{ if (last .).pool }}data{{ else }}{{ include "squall.dataVolume" (first .) }}{{ end }}, mountPath: /var/lib/squall}
{{- end -}}

{{/* The init container that gives the volumes to the node's user, who may differ from that of the last start. */}}
{{- define "squall.prepareVolumes" -}}
{{- $script := empty (include "squall.isRoot" .) | ternary "files/adopt-volume.sh" "files/protect-volumes.sh" -}}
name: prepare-volumes
{{ include "squall.container" . }}
command: [bash, -c, {{ (first .).Files.Get $script | toJson }}]
volumeMounts:
  - {{ include "squall.dataMount" . }}
  {{- include "squall.volumeMounts" . | nindent 2 }}
{{- end -}}

{{- define "squall.antiAffinity" -}}
{{- $term := dict "topologyKey" .antiAffinityTopologyKey "labelSelector" (dict "matchLabels" .selector) | toJson -}}
affinity:
  podAntiAffinity:
    {{- if eq .antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $term }}}]
    {{- end }}
{{- end -}}

{{- define "squall.nodeEnv" -}}
- name: SQUALL_NODE__NAME
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
{{- if (last .).pool }}
- name: POD_IP
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}
- name: SQUALL_CLUSTER__ADVERTISE
  value: $(POD_IP):7300
{{- else if include "squall.isCluster" (first .) }}
- name: SQUALL_CLUSTER__ADVERTISE
  value: $(SQUALL_NODE__NAME).{{ include "squall.domain" (first .) }}:7300
{{- end }}
{{- /* The image sets this variable, which overrides the file. */}}
- name: SQUALL_LISTEN__COMBINED
  value: {{ ternary "\"[::]:8080\"" "0.0.0.0:8080" (first .).Values.ipv6 | quote }}
{{ include "squall.env" . }}
{{- end -}}

{{- define "squall.nodeVolumeMounts" -}}
- {name: squall-config, mountPath: /etc/squall/squall.toml, subPath: squall.toml, readOnly: true}
- {name: squall-secrets, mountPath: /run/squall/secrets, readOnly: true}
{{- if not (last .).pool }}
{{ include "squall.contentMounts" (first .) }}
{{- end }}
{{ include "squall.volumeMounts" . }}
{{- end -}}

{{- define "squall.nodeVolumes" -}}
{{- $fullname := include "squall.fullname" (first .) -}}
- name: squall-config
  configMap:
    name: {{ if (last .).pool }}{{ (last .).name }}{{ else }}{{ $fullname }}{{ end }}
- name: squall-secrets
  projected:
    defaultMode: 288 # 0440
    sources:
      {{- range $setting, $secret := include "squall.secretFiles" . | fromJson }}
      - secret:
          name: {{ quote $secret.name }}
          items: [{key: {{ quote $secret.key }}, path: {{ $setting }}}]
      {{- end }}
{{- if not (last .).pool }}
{{ include "squall.contentVolumes" (first .) }}
{{- end }}
{{ include "squall.volumes" . }}
{{- end -}}
