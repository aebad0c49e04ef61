//! Size of compiled patterns: its limit, and an estimate, because the engine doesn't tell it.

use fancy_regex::Expr;

/// Maximum size of a compiled automaton in bytes.
pub(super) const SIZE_LIMIT: usize = 1 << 20;
/// Maximum size of the one-pass DFA in bytes, for patterns with Unicode classes and groups or word boundaries.
const ONE_PASS_BYTES: usize = 1 << 20;

/// Estimates the size in bytes of a compiled pattern, which is in the engine's dialect.
pub(super) fn estimated_bytes(pattern: &str) -> usize {
    // There is an automaton for each direction.
    let automata = Expr::parse_tree(pattern).map_or(0, |tree| automata_bytes(&tree.expr)).min(2 * SIZE_LIMIT);
    automata + if pattern.contains("\\p{") { ONE_PASS_BYTES } else { 0 }
}

/// Returns `true` if nested repetitions multiply to more than the engine can count.
pub(super) fn overflows(pattern: &str) -> bool {
    pattern.contains('{') && Expr::parse_tree(pattern).is_ok_and(|tree| automata_bytes(&tree.expr) == usize::MAX)
}

fn automata_bytes(expression: &Expr) -> usize {
    let own = match expression {
        Expr::Delegate { inner, .. } if inner.contains("\\p{") => 32 << 10,
        Expr::Delegate { .. } | Expr::Any { .. } => 2 << 10,
        _ => 128,
    };
    let count = match expression {
        Expr::Repeat { lo, hi: usize::MAX, .. } => *lo,
        Expr::Repeat { hi, .. } => *hi,
        _ => 1,
    };
    let all = expression.children_iter().map(automata_bytes).fold(own, usize::saturating_add);
    all.saturating_mul(count.max(1))
}

#[cfg(test)]
mod tests {
    use super::{SIZE_LIMIT, estimated_bytes};

    #[test]
    fn estimates_grow_with_classes_and_repetitions() {
        let sizes = ["abc", "[^a]{20}", r"[\p{L}]", r"[\p{L}]{20}", r"[\p{L}]{1,20000}"].map(estimated_bytes);
        assert!(sizes.is_sorted_by(|a, b| a < b), "{sizes:?}");
        assert!(sizes[0] < 1 << 10 && sizes[4] <= 3 * SIZE_LIMIT, "{sizes:?}");
    }
}
