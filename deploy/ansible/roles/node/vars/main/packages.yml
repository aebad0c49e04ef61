---
node_is_redhat: "{{ ansible_facts['os_family'] == 'RedHat' }}"
node_wants_latest: "{{ squall_version == 'latest' or squall_upgrade and squall_version == 'present' }}"

# From the hosts' repositories.
node_package_names: "{{ ['squall-cli', 'squall'] | product([node_version_suffix]) | map('join') | list }}"
node_version_suffix: "{{ '' if squall_version in ['present', 'latest'] else ('-' if node_is_redhat else '=') ~ squall_version }}"

# From the controller. The installed packages are listed by the names of their files. Ansible would look for a relative path
# in this role.
node_packages_dir: "{{ squall_packages_dir | realpath }}"
node_package_query: "{{ node_package_query_redhat if node_is_redhat else node_package_query_debian }}"
node_package_query_debian: >-
  dpkg-query --show --showformat '${db:Status-Abbrev} ${Package}_${Version}_${Architecture}.deb ' squall-cli squall
node_package_query_redhat: >-
  rpm --query --queryformat 'ii %{NAME}-%{VERSION}-%{RELEASE}.%{ARCH}.rpm ' squall-cli squall
node_is_installed: "{{ node_installed.stdout.split() | select('equalto', 'ii') | length == 2 }}"
node_package_patterns: >-
  {{ [node_packages_dir ~ '/squall-cli', node_packages_dir ~ '/squall'] | product([node_package_suffix]) | map('join') | list }}
node_package_files: "{{ node_package_patterns | map('squall.squall.newest') | list }}"
node_package_suffix: >-
  {{ '-' ~ node_package_version ~ '-*.' ~ ansible_facts['architecture'] ~ '.rpm' if node_is_redhat
     else '_' ~ node_package_version ~ '_' ~ ('arm64' if ansible_facts['architecture'] == 'aarch64' else 'amd64') ~ '.deb' }}
node_package_version: "{{ '*' if squall_version in ['present', 'latest'] else squall_version }}"
# `difference` has no order. squall-cli comes first, because squall depends on it.
node_missing_packages: >-
  {{ [] if node_is_installed and squall_version == 'present' and not squall_upgrade
     else node_package_files | map('basename') | difference(node_installed.stdout.split()) | sort
     | map('regex_replace', '^', node_packages_dir ~ '/') | list }}
