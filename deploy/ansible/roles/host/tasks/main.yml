---
# Every role begins with this one. In a run of a playbook, only the first of them has something to do.
- name: Prepare the host
  ansible.builtin.include_tasks: prepare.yml
  when: host_lacks_packages is not defined

- name: End here if packages are missing, because --check doesn't install them
  ansible.builtin.meta: end_host
  when: host_lacks_packages
