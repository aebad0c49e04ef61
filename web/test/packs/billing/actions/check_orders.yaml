name: check_orders
title: Check a customer's orders
description: Compares a list of orders with the invoices, and writes a report.
runner_type: orquesta
entry_point: workflows/check_orders.yaml
parameters:
  customer:
    { type: string, title: Customer, required: true, position: 0, choices: { action: billing.customers } }
  orders:
    {
      type: file,
      title: Orders,
      required: true,
      position: 1,
      description: A CSV file with one order per line.,
    }
  since: { type: string, title: First day, format: date, position: 2 }
  note: { type: string, title: Note, format: textarea, position: 3 }
