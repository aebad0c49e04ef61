version: 1.0
input: [customer, orders, since, note]
tasks:
  compare:
    action: billing.compare
    input:
      customer: <% ctx().customer %>
      orders: <% ctx().orders %>
    next:
      - when: <% succeeded() %>
        publish:
          - rows: <% result().stdout %>
output:
  - Customer: <% ctx().customer %>
  - Since: <% ctx().since %>
  - Orders: <% ctx().rows %>
