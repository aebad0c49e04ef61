class_name: Flood
entry_point: flood.py
trigger_types:
  - name: event
