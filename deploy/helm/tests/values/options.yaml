# The options that the other files leave out. It is used together with them.
image: {repository: "registry.example.org:5000/squall", digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000"}
imagePullSecrets: [{name: registry}]
commonLabels: {team: ops}
ipv6: true
mongodb: {url: "", urlSecret: {name: mongodb}}
adminPasswordSecret: {name: admin}
htpasswdSecret: {name: users}
datastoreKeySecret: {name: datastore}
sshKeySecret: {name: ssh}
certificateAuthority: {certManager: true}
packs:
  configSecretNames: [jira]
  overrides:
    _global.yaml: "sensors: {defaults: {enabled: false}}"
config:
  garbage_collector: {rule_enforcements_ttl: null}
  limits: {node_memory: 4294967296}
  runners: {max_concurrent: 30, action_cpus: 1.5}
  secrets:
    allow: {"*": ["vault:secret/squall/{pack}/*"]}
    vault: {url: "https://127.0.0.1:1", kubernetes: {role: "a \"b\" \\ <ü>"}}
server:
  replicas: 5
  antiAffinity: required
  persistence: {storageClass: fast}
pools:
  default:
    autoscaling: {enabled: true, provider: hpa}
  dmz_1:
    image: {tag: tools}
    serviceAccountName: dmz
    drainSeconds: 3600
    config:
      runners: {max_concurrent: 5}
    securityContext: {readOnlyRootFilesystem: false}
    extraEnv: [{name: ZONE, value: dmz}]
    autoscaling: {enabled: true, minReplicas: 0, prometheusUrl: "http://prometheus:9090"}
extraEnv: [{name: ZONE, value: inner}, {name: TEAM, value: ops}]
extraEnvFrom: [{secretRef: {name: variables}}]
extraVolumes: [{name: tools, emptyDir: {}}]
extraVolumeMounts: [{name: tools, mountPath: /opt/tools}]
tolerations: [{operator: Exists}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}]
service: {type: NodePort, nodePort: 30080, port: 80}
ingress: {enabled: true, className: nginx, hosts: [squall.example.org], tls: [{secretName: web, hosts: [squall.example.org]}]}
metrics:
  tokenSecret: {name: metrics}
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
apply: {prune: true, apiKeySecret: {name: deploy}}
extraObjects:
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: dmz, namespace: "{{ .Release.Namespace }}"}}
