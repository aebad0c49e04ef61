---
# Three machines that survive the loss of one. Each runs a node, MongoDB, RabbitMQ, PostgreSQL and a load balancer.
all:
  vars:
    # One connection for each task instead of three.
    ansible_pipelining: true
    # The packages of `make dist`. Remove this if the hosts get them from your own repository.
    squall_packages_dir: target/dist
    # Back up the cluster as one checked archive instead of dumps of its databases.
    squall_backup_archive: true
    # On Debian 13, for which MongoDB 7.0 has no packages: a tar archive with bin/mongod, as a path or URL.
    # mongodb_archive: mongodb.tar.gz
    # A free address in the machines' network, which moves to a machine that works.
    # loadbalancer_virtual_address: 10.0.0.10
  hosts:
    n1:
      ansible_host: 10.0.0.11
    n2:
      ansible_host: 10.0.0.12
    n3:
      ansible_host: 10.0.0.13
squall:
  hosts: &nodes
    n1:
    n2:
    n3:
mongodb:
  hosts: *nodes
rabbitmq:
  hosts: *nodes
postgresql:
  hosts: *nodes
loadbalancer:
  hosts: *nodes
