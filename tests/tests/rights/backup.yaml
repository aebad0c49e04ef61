name: backup
parameters:
  host: {type: string, default: box}
  dir: {type: string, required: true}
  keep: {type: integer, default: 2}
steps:
  - name: dump
    host: "{{ host }}"
    timeout: 30m
    run: seq 3 | gzip >"$SQUALL_OUTPUT_DIR/shop.gz"
  - name: check
    files: {DUMP: "{{ steps.dump.files['shop.gz'] }}"}
    run: gzip -t <"$DUMP"; zcat "$DUMP" | wc -l
  - name: copy
    host: "{{ host }}"
    files: {DUMP: "{{ steps.dump.files['shop.gz'] }}"}
    env: {DIR: "{{ dir }}", FIRST: "{{ keep + 1 }}"}
    run: cd "$DIR"; cp "$DUMP" "shop-$(date +%F).gz"; ls -r | tail -n "+$FIRST"
  - name: ask
    approve:
      title: The backup has {{ steps.check.stdout }} rows. Prune old ones?
      details: "{{ steps.copy.stdout }}"
  - name: prune
    host: "{{ host }}"
    env: {DIR: "{{ dir }}", OLD: "{{ steps.copy.stdout }}"}
    run: cd "$DIR"; printf %s "$OLD" | xargs -rd '\n' rm -v --
