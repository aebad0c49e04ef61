---
- name: Gather the facts that select the packages
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", distribution, platform]

- name: Look for the packages on the controller
  ansible.builtin.assert:
    that: node_package_patterns | map('squall.squall.newest', default='') is all
    fail_msg: >-
      Nothing was changed. squall_packages_dir lacks a package: this host needs {{ node_package_patterns | join(' and ') }}.
      `make dist` builds them.
    quiet: true
  when: squall_packages_dir | length > 0

- name: Look for the packages in the host's repositories
  when: squall_packages_dir | length == 0 and host_survey.found.version == ''
  block:
    - name: Ask the package manager
      ansible.builtin.shell: |
        {% if node_is_redhat %}
        dnf --quiet list {{ node_package_names | last | quote }}
        {% else %}
        apt-get --quiet update
        apt-get --simulate install {{ node_package_names | map('quote') | join(' ') }}
        {% endif %}
      register: node_available
      changed_when: false
      failed_when: false

    - name: Check that it has the packages
      ansible.builtin.assert:
        that: ansible_check_mode or node_available.rc == 0
        fail_msg: >-
          Nothing was changed. The host's repositories lack Squall's packages: add yours, or set squall_packages_dir.
          {{ node_available.stderr | default('') }}
        quiet: true
