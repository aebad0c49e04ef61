---
# One machine with everything embedded.
all:
  vars:
    # One connection for each task instead of three.
    ansible_pipelining: true
    # The packages of `make dist`. Remove this if the hosts get them from your own repository.
    squall_packages_dir: target/dist
squall:
  hosts:
    squall.example.org:
# Optional: TLS on port 443, and a redirect from port 80.
# loadbalancer:
#   hosts:
#     squall.example.org:
