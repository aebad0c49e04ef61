//! How much memory the inspection of a definition takes. It is measured for the process, so there is only one test.

use workflow::orquesta::{Document, inspect};

/// Most memory that this process has had, in KiB.
fn peak_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmHWM")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[test]
fn ways_through_a_definition_take_little_memory() {
    let mut text = "vars:\n".to_owned();
    for n in 0..500 {
        text.push_str(&format!("  - v{n}: 1\n"));
    }
    text.push_str("tasks:\n  a:\n    next:\n");
    for n in 0..60 {
        text.push_str(&format!("      - {{publish: x{n}=1, do: b}}\n"));
    }
    text.push_str("  b:\n    next:\n");
    for n in 0..2_000 {
        text.push_str(&format!("      - {{publish: y=1, do: t{n}}}\n"));
    }
    for n in 0..2_000 {
        text.push_str(&format!("  t{n}: {{}}\n"));
    }
    let document = Document::load(&text).unwrap();
    let before = peak_kib();
    let found = inspect(&document, &[]);
    assert!(found.iter().all(|fault| fault.kind != "context"));
    let taken = peak_kib() - before;
    assert!(taken < 100_000, "{taken} KiB");
}
