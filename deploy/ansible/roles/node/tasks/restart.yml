---
# Run this on one node after the other.
- name: Restart the node if its program or configuration changed
  squall.squall.node_restart:
    address: "{{ squall_local_address }}"
    port: "{{ squall_port }}"
    timeout: "{{ squall_start_timeout }}"
    restart: changed
    drain: "{{ squall_node_name if groups['squall'] | length > 1 else omit }}"
    files: "{{ node_files_read_at_start }}"
  timeout: "{{ squall_long_task_timeout }}"
