//! Generated workflows run the same way after their translation, unless a note says otherwise.

use serde_json::Value;
use test_support::quick_or_full;
use workflow::mistral::{convert, inspect};
use workflow::orquesta::Status;

use super::generator::generate;
use super::runs::{Run, run_mistral, run_orquesta};

/// Number of workflows, unless `SQUALL_TEST_WORKFLOWS` has another one.
const WORKFLOWS: u64 = 500;

/// Returns `true` if a note concerns a run of a Mistral file.
fn applies(note: &str, document: &Value, run: &Run, can_actions_fail: bool) -> bool {
    let has_failed = run.status == Status::Failed;
    if note.starts_with("The added variable") {
        let name = note.split('"').nth(1).unwrap();
        let tolerant = [format!("get({name},"), format!("get('{name}',"), format!("_.{name} | default")];
        return has_failed || tolerant.iter().any(|read| document.to_string().contains(read));
    }
    if note.starts_with("If the workflow fails") {
        return has_failed;
    }
    if note.starts_with("If an item fails") {
        return can_actions_fail;
    }
    // No simulated action times out, and only one variable is a mapping.
    !note.starts_with("If the action times out") && (!note.contains("is a mapping") || note.contains("\"map\""))
}

#[test]
fn generated_workflows_run_equally_or_have_a_note() {
    let default = quick_or_full(WORKFLOWS / 4, WORKFLOWS);
    let workflows = std::env::var("SQUALL_TEST_WORKFLOWS").map_or(default, |count| count.parse().unwrap());
    let (mut succeeded, mut failed, mut differences) = (0, 0, Vec::new());
    for seed in 0..workflows {
        let document = generate(seed);
        if !inspect(&document).is_empty() {
            continue;
        }
        let conversion = convert(&document).remove(0);
        for failures in [None, Some(seed), Some(!seed)] {
            let before = run_mistral(&document, failures);
            if conversion.notes.iter().any(|(_, note)| applies(note, &document, &before, failures.is_some())) {
                continue;
            }
            let after = run_orquesta(&conversion.definition, failures);
            *(if before.status == Status::Succeeded { &mut succeeded } else { &mut failed }) += 1;
            if before != after {
                differences.push(format!("seed {seed}: {document}\n{}\n{before:?}\n{after:?}", conversion.definition));
                break;
            }
        }
    }
    differences.sort_by_key(String::len);
    let shortest = differences[..differences.len().min(6)].join("\n\n");
    assert!(differences.is_empty(), "{} workflows differ, such as:\n\n{shortest}", differences.len());
    println!("{succeeded} successful and {failed} failed runs are equal");
    // Notes on everything would pass too.
    assert!(succeeded > workflows / 3 && failed > workflows / 10, "{succeeded} successful runs, {failed} failed ones");
}
