version: 1.0
input: [method, ids, at, regions, receipts]
tasks:
  confirm:
    action: core.approve
    input:
      title: Pay the refund?
