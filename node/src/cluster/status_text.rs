//! The Raft group's status as text.

use serde_json::Value;

/// Formats the status as a few lines and tables. `status` is the response of `GET /v1/cluster/status`.
pub fn status(status: &Value) -> String {
    let mut out = format!(
        "Cluster {}: leader {}, term {}, applied {}, state {}\n",
        cell(&status["cluster"]),
        status["leader"].as_str().unwrap_or("none"),
        cell(&status["term"]),
        cell(&status["applied"]),
        cell(&status["state_hash"]),
    );
    if let Some(trouble) = status["trouble"].as_str() {
        out.push_str(&format!("Trouble: {trouble}\n"));
    }
    if lacks_majority(status) {
        let node = cell(&status["node"]);
        out.push_str(&format!("Trouble: {node} reaches no leader with a majority, and shows what it knew last\n"));
    }
    out.push('\n');
    let columns = |names: &[&'static str]| names.to_vec();
    for (key, title, names) in [
        ("members", "Members", columns(&["name", "voter", "address", "lag", "id"])),
        ("sessions", "Sessions", columns(&["node", "epoch", "roles", "suspended", "draining"])),
        ("duties", "Duties", columns(&["duty", "holder", "epoch", "handing_to"])),
        ("partitions", "Sensors", columns(&["sensor", "node", "epoch", "moves"])),
    ] {
        let rows: Vec<Vec<String>> = status[key]
            .as_array()
            .into_iter()
            .flatten()
            .map(|row| names.iter().map(|name| cell(&row[*name])).collect())
            .collect();
        if !rows.is_empty() {
            out.push_str(&table(title, &names, &rows));
            out.push('\n');
        }
    }
    out.trim_end().to_owned()
}

/// Returns `true` if the node that answers has no leader that a majority follows. It goes on naming the last one.
pub(super) fn lacks_majority(status: &Value) -> bool {
    let members = || status["members"].as_array().into_iter().flatten();
    let is_lost = |member: &&Value| member["reachable"] == false;
    let leader = &status["leader"];
    if *leader != status["node"] {
        return leader.is_null() || members().filter(is_lost).any(|member| member["name"] == *leader);
    }
    let voters = || members().filter(|member| member["voter"] == true);
    2 * voters().filter(is_lost).count() >= voters().count().max(1)
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

fn table(title: &str, names: &[&str], rows: &[Vec<String>]) -> String {
    let width = |column: usize| {
        let longest = rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
        longest.unwrap_or(0).max(names.get(column).map_or(0, |name| name.len()))
    };
    let widths: Vec<usize> = (0..names.len()).map(width).collect();
    let line = |cells: Vec<String>| {
        let padded = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}", width = *width));
        format!("  {}\n", padded.collect::<Vec<_>>().join("  ").trim_end())
    };
    let head = line(names.iter().map(|name| name.to_uppercase()).collect());
    let body: String = rows.iter().map(|row| line(row.clone())).collect();
    format!("{title}\n{head}{body}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn node_without_a_majority_says_so() {
        let warns = |leader: Option<&str>, lost: &[&str]| {
            let member = |name| json!({"name": name, "voter": true, "reachable": !lost.contains(&name)});
            let members = ["n1", "n2", "n3"].map(member);
            status(&json!({"node": "n1", "leader": leader, "members": members})).contains("n1 reaches no leader")
        };
        assert!(warns(None, &[]) && warns(Some("n1"), &["n2", "n3"]) && warns(Some("n2"), &["n2"]));
        assert!(!warns(Some("n1"), &["n2"]) && !warns(Some("n2"), &["n3"]));
    }

    #[test]
    fn tables_are_aligned_and_gaps_are_shown() {
        let text = status(&json!({
            "cluster": "c", "leader": "n2", "term": 3, "applied": 9, "state_hash": "ab", "trouble": null,
            "members": [{"name": "n1", "voter": true, "address": "h:1", "lag": 0, "id": "01"},
                        {"name": "node2", "voter": false, "address": "h:2", "lag": null, "id": "02"}],
            "duties": [{"duty": "timers", "holder": null, "epoch": 4, "handing_to": null}],
        }));
        assert!(text.starts_with("Cluster c: leader n2, term 3, applied 9, state ab\n"), "{text}");
        assert!(text.contains("  n1     yes    h:1      0    01\n  node2  no     h:2      -    02\n"), "{text}");
        assert!(text.contains("  timers  -       4      -"), "{text}");
    }
}
