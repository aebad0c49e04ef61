---
mongodb_system_user: "{{ 'mongod' if ansible_facts['os_family'] == 'RedHat' else 'mongodb' }}"
# Members work together if their modes are at most one step apart, also after an interrupted switch.
mongodb_tls_modes:
  switching: "{{ 'preferTLS' if squall_state.mongodb_sends_tls else 'allowTLS' }}"
  preferred: preferTLS
  required: requireTLS
