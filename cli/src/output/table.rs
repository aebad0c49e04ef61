//! ASCII grids: lists, and the `Property`/`Value` table of one object.

use pycompat::textwrap::wrap;
use unicode_width::UnicodeWidthChar;

/// Maximum widths of a property's name and of its value.
const PROPERTY_WIDTHS: [Option<usize>; 2] = [Some(20), Some(60)];
/// Width of the column with an execution's id, including its padding.
const ID_COLUMN: usize = 26;
/// Width of a status such as `succeeded (12s elapsed)`.
const STATUS_WIDTH: usize = 24;
/// Width of a column whose content is unknown.
pub const UNNAMED_WIDTH: usize = 28;
const MIN_COLUMN_WIDTH: usize = 5;

/// Formats a table with left-aligned cells. A column is as wide as its longest line, but not wider than its limit or
/// heading; longer lines are wrapped.
pub fn grid(headings: &[&str], rows: &[Vec<String>], limits: &[Option<usize>]) -> String {
    let width = |(index, heading): (usize, &&str)| {
        let limit = limits.get(index).copied().flatten().unwrap_or(usize::MAX);
        let cells = rows.iter().filter_map(|row| row.get(index));
        let longest = cells.flat_map(|cell| cell.split('\n').map(screen_width)).max().unwrap_or(0);
        screen_width(heading).max(longest.min(limit))
    };
    let widths: Vec<usize> = headings.iter().enumerate().map(width).collect();
    let rule = format!("+{}+", widths.iter().map(|width| "-".repeat(width + 2)).collect::<Vec<_>>().join("+"));
    let mut lines = vec![rule.clone()];
    push_row(&mut lines, headings, &widths);
    lines.push(rule.clone());
    for row in rows {
        push_row(&mut lines, row, &widths);
    }
    lines.push(rule);
    lines.join("\n")
}

fn push_row(lines: &mut Vec<String>, cells: &[impl AsRef<str>], widths: &[usize]) {
    let cells: Vec<Vec<String>> = cells.iter().zip(widths).map(|(cell, width)| fit(cell.as_ref(), *width)).collect();
    let height = cells.iter().map(Vec::len).max().unwrap_or(1);
    for at in 0..height {
        let cells = cells.iter().zip(widths).map(|(cell, width)| {
            let text = cell.get(at).map_or("", String::as_str);
            format!(" {text}{} |", " ".repeat(width.saturating_sub(screen_width(text))))
        });
        lines.push(format!("|{}", cells.collect::<String>()));
    }
}

fn fit(cell: &str, width: usize) -> Vec<String> {
    let fitting = |line: &str| if screen_width(line) > width { wrap(line, width) } else { vec![line.to_owned()] };
    cell.split('\n').flat_map(fitting).collect()
}

/// Formats the table of one object.
pub fn properties<'a>(rows: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let rows: Vec<Vec<String>> = rows.into_iter().map(|(name, value)| vec![name.to_owned(), value]).collect();
    grid(&["Property", "Value"], &rows, &PROPERTY_WIDTHS)
}

/// Returns the maximum widths of a list's columns: those of `-w`, or shares of the terminal's width.
pub fn limits(columns: &[&str], rows: &[Vec<String>], asked: &[usize], terminal: usize) -> Vec<Option<usize>> {
    match asked {
        [] => {}
        [all] => return vec![Some(*all); columns.len()],
        some if some.len() == columns.len() => return some.iter().copied().map(Some).collect(),
        // too few or too many widths: all columns get the same
        _ => return vec![Some(UNNAMED_WIDTH); columns.len()],
    }
    let ids = columns.first() == Some(&"id");
    let longest = rows.iter().filter_map(|row| row.first()).map(|id| screen_width(id)).max().unwrap_or(0);
    let id_width = longest.max(ID_COLUMN);
    let left = terminal.saturating_sub(if ids { id_width } else { 0 });
    let share = (left / columns.len().max(1)).max(MIN_COLUMN_WIDTH);
    let mut limits: Vec<usize> = vec![share; columns.len()];
    if ids {
        limits[0] = id_width;
    }
    // The status has a fixed width. The last column gets the rest of its share, or makes up for what is missing.
    if let Some(status) = columns.iter().position(|name| *name == "status").filter(|at| *at > 0) {
        limits[status] = STATUS_WIDTH;
        let last = columns.len() - 1;
        if last != status {
            limits[last] = (2 * share).saturating_sub(STATUS_WIDTH).max(MIN_COLUMN_WIDTH);
        }
    }
    limits.into_iter().map(Some).collect()
}

/// Formats the framed note below a list, as wide as the list.
pub fn note(text: &str, table: &str) -> String {
    let inner = table.lines().next().map_or(0, |rule| rule.len().saturating_sub(4)).max(screen_width(text));
    let rule = format!("+{}+", "-".repeat(inner + 2));
    format!("{rule}\n| {text:<inner$} |\n{rule}")
}

/// Returns the width of a text on the screen, without its colour codes, which end with a letter.
pub(super) fn screen_width(text: &str) -> usize {
    let mut parts = text.split('\u{1b}');
    let plain = parts.next();
    let coloured = parts.filter_map(|part| Some(part.split_once(|c: char| c.is_ascii_alphabetic())?.1));
    plain.into_iter().chain(coloured).flat_map(str::chars).map(|c| c.width().unwrap_or(0)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn widths_are_shared_out_as_in_the_recordings() {
        let columns = ["id", "action.ref", "context.user", "status", "start_timestamp", "end_timestamp"];
        let given: Vec<_> = limits(&columns, &[], &[], 150).into_iter().flatten().collect();
        assert_eq!(given, [26, 20, 20, 24, 20, 16]);
        let given: Vec<_> = limits(&["id", "status", "result"], &[], &[], 150).into_iter().flatten().collect();
        assert_eq!(given, [26, 24, 58]);
        assert_eq!(limits(&columns, &[], &[30, 10], 150).into_iter().flatten().collect::<Vec<_>>(), [28; 6]);
        assert_eq!(limits(&["ref", "pack", "description"], &[], &[], 150), vec![Some(50); 3]);
    }

    #[test]
    fn grids_wrap_and_pad() {
        let table = properties([("name", "a\nb".to_owned()), ("x", String::new())]);
        let expected = "+----------+-------+\n| Property | Value |\n+----------+-------+\n| name     | a     |\n|          | b     |\n| x        |       |\n+----------+-------+";
        assert_eq!(table, expected);
        assert_eq!(note("Note", &table).lines().next().map(str::len), table.lines().next().map(str::len));
    }

    #[test]
    fn colours_take_no_columns() {
        assert_eq!(screen_width("\u{1b}[92msucceeded\u{1b}[0m"), 9);
        assert_eq!(screen_width("\u{65e5}"), 2);
    }
}
