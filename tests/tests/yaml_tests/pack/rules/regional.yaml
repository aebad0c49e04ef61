name: regional
enabled: true
trigger: {type: shop.order}
action: {ref: shop.regional, pool: "{{ trigger.region }}"}
