# The servers of the lab.
mongodb:
  url: mongodb://10.244.0.1/?replicaSet=lab
rabbitmq:
  url: ["amqp://squall:lab-password@10.244.0.1"]
postgresql:
  url: postgres://10.244.0.1/squall
  username: squall
  passwordSecret: {name: postgresql}
pools:
  # A user that the image doesn't have, as on OpenShift.
  dmz_1: {replicas: 1, podSecurityContext: {runAsUser: 4242, runAsGroup: 0, fsGroup: 4242}}
