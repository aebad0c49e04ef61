# Runs the nodes as root with few capabilities, so that actions run as stanley and can't read the nodes' secrets.
# In a cluster, put these keys below `poolDefaults`: voters run no actions.
podSecurityContext:
  runAsNonRoot: false
  runAsUser: 0
  runAsGroup: 0
  fsGroup: 0
securityContext:
  capabilities:
    add: [CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID]
