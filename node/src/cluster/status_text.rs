//! The Raft group's status as text.

use api::cluster::{ClusterMember, ClusterStatus, Redundancy};

/// Formats the status as a few lines and tables.
pub fn status(status: &ClusterStatus) -> String {
    let mut out = format!(
        "Cluster {}: leader {}, term {}, applied {}, state {}\n",
        status.cluster,
        status.leader.as_deref().unwrap_or("none"),
        status.term,
        or_dash(status.applied),
        status.state_hash,
    );
    if let Some(trouble) = &status.trouble {
        out.push_str(&format!("Trouble: {trouble}\n"));
    }
    if lacks_majority(status) {
        let node = &status.node;
        out.push_str(&format!("Trouble: {node} can't reach a leader with a majority; showing its last known state\n"));
    }
    out.push('\n');
    out += &table("Members", ["name", "voter", "address", "lag", "id", "state"], &status.members, |row| {
        let state = if is_up(status, row) { "up" } else { "down" }.to_owned();
        [row.name.clone(), yes_or_no(row.voter), or_dash(row.address.as_ref()), or_dash(row.lag), row.id.clone(), state]
    });
    out += &table("Sessions", ["node", "epoch", "roles", "suspended", "draining"], &status.sessions, |row| {
        [
            row.node.clone(),
            row.epoch.to_string(),
            row.roles.join(","),
            yes_or_no(row.suspended),
            yes_or_no(row.draining),
        ]
    });
    out += &table("Duties", ["duty", "holder", "epoch", "handing_to"], &status.duties, |row| {
        let duty = row.duty.as_str().to_owned();
        [duty, or_dash(row.holder.as_ref()), row.epoch.to_string(), or_dash(row.handing_to.as_ref())]
    });
    out += &table("Sensors", ["sensor", "node", "epoch", "moves"], &status.partitions, |row| {
        [row.sensor.clone(), or_dash(row.node.as_ref()), row.epoch.to_string(), yes_or_no(row.moves)]
    });
    out.trim_end().to_owned()
}

/// Formats the answer, and each component with its next step.
pub fn redundancy(redundancy: &Redundancy) -> String {
    let width = redundancy.components.iter().map(|component| component.title.len()).max().unwrap_or(0);
    let line = |title: &str, state: &str, text: &str| format!("\n  {title:<width$}  {state:<7}  {text}");
    let mut out = format!("Redundancy: {}. {}", redundancy.state.as_str(), redundancy.summary);
    for component in &redundancy.components {
        out += &line(&component.title, component.state.as_str(), &component.summary);
        out.extend(component.advice.as_ref().map(|advice| line("", "", advice)));
    }
    out
}

/// Returns `true` if the node that answers has no leader that a majority follows. It goes on naming the last one.
pub fn lacks_majority(status: &ClusterStatus) -> bool {
    let Some(leader) = &status.leader else { return true };
    let is_lost = |member: &&ClusterMember| !member.reachable;
    if *leader != status.node {
        return status.members.iter().filter(is_lost).any(|member| member.name == *leader);
    }
    let voters = || status.members.iter().filter(|member| member.voter);
    2 * voters().filter(is_lost).count() >= voters().count().max(1)
}

/// A member that has lost its session is down. Without a majority no session ends, so only contact tells.
pub fn is_up(status: &ClusterStatus, member: &ClusterMember) -> bool {
    if lacks_majority(status) {
        return member.reachable;
    }
    status.sessions.iter().any(|session| session.node == member.name && !session.suspended)
}

fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

fn yes_or_no(is_true: bool) -> String {
    if is_true { "yes" } else { "no" }.to_owned()
}

/// Formats a table that is followed by a blank line; nothing if it has no rows.
fn table<T, const N: usize>(title: &str, names: [&str; N], items: &[T], row: impl Fn(&T) -> [String; N]) -> String {
    if items.is_empty() {
        return String::new();
    }
    let rows: Vec<[String; N]> = items.iter().map(row).collect();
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
    let body: String = rows.iter().map(|row| line(row.to_vec())).collect();
    format!("{title}\n{head}{body}\n")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    fn status(document: &Value) -> String {
        super::status(&serde_json::from_value(document.clone()).unwrap())
    }

    #[test]
    fn node_without_a_majority_says_so() {
        let warns = |leader: Option<&str>, lost: &[&str]| {
            let member = |name| json!({"name": name, "voter": true, "reachable": !lost.contains(&name)});
            let members = ["n1", "n2", "n3"].map(member);
            status(&json!({"node": "n1", "leader": leader, "members": members})).contains("n1 can't reach a leader")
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
        assert!(
            text.contains("  n1     yes    h:1      0    01  down\n  node2  no     h:2      -    02  down\n"),
            "{text}"
        );
        assert!(text.contains("  timers  -       4      -"), "{text}");
    }
}
