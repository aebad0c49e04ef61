-- Part of the statements in commit.rs. Nothing is written unless `head` has a row.
new_events AS (
    INSERT INTO events (workflow, at, seq, kind, body)
    SELECT $1, $4, head.events - cardinality($7) + r.number - 1, r.kind, r.body
    FROM head, unnest($7, $8) WITH ORDINALITY r (kind, body, number)
), new_tasks AS (
    INSERT INTO tasks (workflow, seq, id, task, route, status, created, updated, body)
    SELECT $1, r.* FROM head, unnest($9, $10, $11, $12, $13, $14, $15, $16) r
    ON CONFLICT (workflow, seq) DO UPDATE SET id = excluded.id, task = excluded.task, route = excluded.route,
        status = excluded.status, created = excluded.created, updated = excluded.updated, body = excluded.body
), new_items AS (
    INSERT INTO items (workflow, task, item, status, body)
    SELECT $1, r.* FROM head, unnest($17, $18, $19, $20) r
    ON CONFLICT (workflow, task, item) DO UPDATE SET status = excluded.status, body = excluded.body
), new_cells AS (
    INSERT INTO cells (workflow, space, key, body)
    SELECT $1, r.* FROM head, unnest($21, $22, $23) r
    ON CONFLICT (workflow, space, key) DO UPDATE SET body = excluded.body
), new_launches AS (
    INSERT INTO outbox (workflow, tries, due, at, id, kind, body)
    SELECT $1, 0, r.* FROM head, unnest($24, $25, $26, $27, $28) r
    ON CONFLICT (workflow, id) DO NOTHING
), new_documents AS (
    INSERT INTO documents (workflow, key, size, hash)
    SELECT $1, r.* FROM head, unnest($29, $30, $31) r
    ON CONFLICT (workflow, key) DO UPDATE SET size = excluded.size, hash = excluded.hash
), first_chunks AS (
    INSERT INTO chunks (workflow, chunk, key, data)
    SELECT $1, 0, r.* FROM head, unnest($29, $32) r
    ON CONFLICT (workflow, key, chunk) DO UPDATE SET data = excluded.data
)
