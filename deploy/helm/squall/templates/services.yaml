{{- $server := include "squall.server" . | fromJson -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "squall.metadata" (list . $server.name $server.selector) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- toYaml $server.selector | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: http
      {{- with .Values.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "squall.metadata" (list . (printf "%s-nodes" $server.name) (dict "squall/node" "true")) | nindent 2 }}
spec:
  clusterIP: None
  {{- /* A restore waits until this name has no address. */}}
  publishNotReadyAddresses: true
  selector:
    {{- include "squall.selector" . | nindent 4 }}
    squall/node: "true"
  ports:
    - {name: http, port: 8080, targetPort: http}
{{- /*
Each voter has a Service, whose address outlives its pod. The pod's own name would lead to its former address for as
long as DNS servers cache it, and a node that can't reach the leader for a few seconds loses its executions.
*/}}
{{- if include "squall.isCluster" . }}
{{- range include "squall.replicas" . | int | until }}
---
apiVersion: v1
kind: Service
metadata: {{- include "squall.metadata" (list $ (printf "%s-%d" $server.name .)) | nindent 2 }}
spec:
  {{- /* Voters must find each other to become ready. */}}
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $server.name }}-{{ . }}
  ports:
    - {name: tcp-cluster, port: 7300, targetPort: tcp-cluster}
{{- end }}
{{- end }}
