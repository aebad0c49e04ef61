chain:
  - name: list
    ref: inventory.records
    parameters:
      count: "{{ count }}"
    publish:
      last: "{{ list.result[-1].id }}"
