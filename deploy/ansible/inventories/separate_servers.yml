---
# Nodes, servers and load balancer on machines of their own.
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
squall:
  hosts:
    squall1.example.org:
    squall2.example.org:
    squall3.example.org:
mongodb:
  hosts:
    mongo1.example.org:
    mongo2.example.org:
    mongo3.example.org:
rabbitmq:
  hosts:
    rabbit1.example.org:
    rabbit2.example.org:
    rabbit3.example.org:
postgresql:
  hosts:
    postgres1.example.org:
    postgres2.example.org:
    postgres3.example.org:
loadbalancer:
  hosts:
    www.example.org:
chatops:
  hosts:
    www.example.org:
