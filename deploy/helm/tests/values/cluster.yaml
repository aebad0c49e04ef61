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
  dmz_1: {replicas: 1}
