# Without values, the chart runs one node with a volume. With `mongodb`, `rabbitmq` and `postgresql`, it runs a cluster.
# The manual is docs/operations/kubernetes.md.
#
# A value whose name ends in `Secret` refers to an existing Secret in the release's namespace: {name: NAME, key: KEY}.

image:
  repository: squall
  # Defaults to the chart's appVersion.
  tag: ""
  # sha256:...; replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

fullnameOverride: ""
commonLabels: {}
clusterDomain: cluster.local
# Set this if the primary addresses of pods are IPv6.
ipv6: false
# Set this if the platform assigns user IDs and SELinux levels, as OpenShift does. Pods then name neither.
platformAssignsIds: false
# Reject an upgrade or rollback of a cluster if restarting its voters would leave it without a majority.
checkVoters: true

# Give each server `url` or `urlSecret`. `username` and `passwordSecret` replace the credentials in the URL.
mongodb:
  url: ""
  urlSecret: {name: "", key: url}
  username: ""
  passwordSecret: {name: "", key: password}
rabbitmq:
  # One URL, or a list with one for each broker. In a Secret, one per line.
  url: ""
  urlSecret: {name: "", key: url}
  username: ""
  passwordSecret: {name: "", key: password}
postgresql:
  url: ""
  urlSecret: {name: "", key: url}
  username: ""
  passwordSecret: {name: "", key: password}

# The password of st2admin. By default, a Job generates it once.
adminPasswordSecret: {name: "", key: password}
# More users, as a password file.
htpasswdSecret: {name: "", key: htpasswd}
# The key that encrypts secrets. By default, the nodes generate it and keep it on their volumes.
datastoreKeySecret: {name: "", key: datastore-key.json}
# The private key of remote actions.
sshKeySecret: {name: "", key: ssh-privatekey}

# Sections of squall.toml for all nodes. They are stored in a ConfigMap, so give secrets as files or variables.
config:
  garbage_collector:
    action_executions_ttl: 90d
    trigger_instances_ttl: 90d
    rule_enforcements_ttl: 90d

# File names, such as jira.yaml, and their content as text or as YAML. Changes take effect without a restart.
packs:
  configs: {}
  # Secrets with more configurations, whose keys are file names.
  configSecretNames: []
  overrides: {}
rbac:
  # true applies the definitions below, and false keeps RBAC off. Without either, `st2 rbac enable` turns it on.
  enabled: null
  roles: {}
  assignments:
    st2admin.yaml: {username: st2admin, roles: [system_admin]}
    stanley.yaml: {username: stanley, roles: [admin]}
  mappings: {}

# The authority from which the pods of a cluster issue their certificates. By default, a Job generates it once.
certificateAuthority:
  # The name of a Secret with tls.crt and tls.key.
  secretName: ""
  # Let cert-manager create the authority.
  certManager: false

# The single node, or the voters of a cluster. Also accepts `config` and the pod settings below.
server:
  # 1 for a single node; 3 (the default) or 5 for a cluster.
  # replicas: 3
  # Time for which a stopping voter keeps serving, until load balancers have removed it.
  stopDelaySeconds: 10
  # Kubernetes doesn't allow changes of these after the installation.
  persistence:
    size: 10Gi
    # Empty for the default class, "-" for none.
    storageClass: ""

# A Deployment for each pool of a cluster. Each accepts the keys of `poolDefaults`, `config` and the pod settings below.
# If `default` is disabled, the voters run its actions and sensors.
pools:
  default: {}

poolDefaults:
  enabled: true
  replicas: 2
  autoscaling:
    enabled: false
    minReplicas: 1
    maxReplicas: 10
    # Target number of waiting and running executions for each pod.
    executionsPerPod: 40
    scaleDownDelaySeconds: 300
    # keda: a ScaledObject that queries `prometheusUrl`.
    # hpa: a HorizontalPodAutoscaler on the external metric squall_pool_executions.
    provider: keda
    prometheusUrl: ""
    # KEDA's `authenticationRef`, and more `metadata` of its trigger.
    authenticationRef: {}
    triggerMetadata: {}

# Pod settings. `server`, each pool, `apply` and `backup` can override them, `image` and `serviceAccountName`. There, maps
# are merged, the lists `extra...` are appended, and other lists are replaced.
resources:
  requests: {cpu: 100m, memory: 256Mi}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
runtimeClassName: ""
hostAliases: []
dnsConfig: {}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
# By default, the token is mounted only for Vault's Kubernetes login.
# automountServiceAccountToken: true

# Pod settings that don't apply to Jobs.
extraContainers: []
topologySpreadConstraints: []
# Keeps the voters, and the pods of each pool, on different machines: preferred, required or none.
antiAffinity: preferred
antiAffinityTopologyKey: kubernetes.io/hostname
# Applies to clusters.
podDisruptionBudget: {enabled: true, maxUnavailable: 1}
# Time that running actions get when their pod stops, also when a pool scales in. Python actions may take 600 by default.
drainSeconds: 300
# Servers without which a pod counts as started, so that it gets requests and a rollout continues: bus, workflow, coordinator.
startWithout: [bus]
# A starting node waits for its other servers, which a restart doesn't speed up.
startupProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 900}
readinessProbe: {periodSeconds: 3, timeoutSeconds: 3, failureThreshold: 2}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}

serviceAccount:
  create: true
  name: ""
  annotations: {}

service:
  type: ClusterIP
  port: 8080
  # nodePort: 30080
  annotations: {}
  loadBalancerSourceRanges: []

ingress:
  enabled: false
  className: ""
  annotations: {}
  # Host names. Links to the web UI use the first.
  hosts: []
  # As in an Ingress: [{secretName: NAME, hosts: [HOST]}]
  tls: []

metrics:
  # The bearer token that scrapers must present. Without it, /metrics is open to anyone who reaches the Service.
  tokenSecret: {name: "", key: token}
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  # Squall's alerting rules, which are created with the ServiceMonitor.
  prometheusRule:
    enabled: true
    labels: {}

# The Job that runs `st2 apply`, and checks `packs.configs` and `rbac`, after each installation, upgrade and rollback.
apply:
  # The content of squall.yaml, as text or as YAML.
  # manifest: {packs: [{source: "https://git.example.org/ops/shop.git", version: v1.2.0}]}
  # Files beside the manifest, by path, for small packs.
  files: {}
  prune: false
  # An administrator's API key. By default, the Job logs in as st2admin.
  apiKeySecret: {name: "", key: api-key}
  timeoutSeconds: 1800

backup:
  enabled: false
  # The PersistentVolumeClaim for the archives. It isn't part of the release, so it outlives it.
  existingClaim: ""
  schedule: "0 2 * * *"
  timeZone: Etc/UTC
  # Number of archives to keep.
  keep: 14
  # Include the datastore's key. Anyone who has such an archive can read its secrets.
  withKey: false
  timeoutSeconds: 7200

restore:
  # An archive in `backup.existingClaim`. While this is set, the nodes are stopped, and each upgrade replaces their data.
  archive: ""
  # The datastore's key from the time of the backup, if the nodes have another one now.
  keySecret: {name: "", key: datastore-key.json}

# More manifests, such as NetworkPolicies. They may contain templates.
extraObjects: []
