name: refund
title: Refund orders
description: Pays orders back after an approval.
runner_type: orquesta
entry_point: workflows/refund.yaml
parameters:
  method: { type: string, title: Method, required: true, enum: [card, voucher] }
  ids: { type: string, title: Order numbers }
  at: { type: string, title: Payment time, format: date-time }
  regions: { type: array, title: Regions, position: 0, choices: { key: billing.regions } }
  receipts: { type: array, title: Receipts, items: { type: file } }
