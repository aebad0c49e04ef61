//! Output of the command line: tables, JSON, YAML and executions, byte for byte as StackStorm's client prints them.

pub mod control;
pub mod execution;
pub mod help;
pub mod items;
pub mod layout;
pub mod schema;
pub mod table;
#[cfg(test)]
mod tests;
pub mod time;
pub mod trace;
pub mod value;

use std::io::IsTerminal as _;

use serde_json::Value;
pub use time::Zone;

use crate::terminal;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// Tables, and the listing of an execution.
    Human,
    Json,
    Yaml,
}

impl Format {
    /// Formats data for programs. Returns `None` if the output is for people.
    pub fn data(self, value: &Value) -> Option<String> {
        match self {
            Format::Human => None,
            Format::Json => Some(layout::json(value, true)),
            Format::Yaml => Some(layout::DOCUMENT.write(value)),
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Style {
    pub format: Format,
    /// Statuses are coloured.
    pub colour: bool,
    /// Text beyond ASCII in an execution's parameters and result is shown as it is. StackStorm's client escapes it.
    pub unicode: bool,
    pub zone: Zone,
    /// The terminal's width in columns.
    pub columns: usize,
}

impl Style {
    /// Reads the settings for colour and size from the environment. Output that doesn't go to a terminal has no colours,
    /// unless `CLICOLOR_FORCE` asks for them.
    pub fn from_environment(format: Format, zone: Zone) -> Style {
        let terminals = ["xterm", "xterm-color", "xterm-256color", "screen", "vt100", "vt100-color"];
        let var = |name: &str| std::env::var(name).unwrap_or_default();
        // `NO_COLOR` and `CLICOLOR_FORCE` are conventions that many programs follow.
        let plain = ["ST2_COLORIZE", "NO_COLOR"].iter().any(|name| !var(name).is_empty());
        let forced = !["", "0"].contains(&var("CLICOLOR_FORCE").as_str());
        let is_terminal = std::io::stdout().is_terminal() && terminals.contains(&var("TERM").as_str());
        let colour = !plain && (forced || is_terminal);
        let columns = var("COLUMNS").parse().ok().filter(|columns| *columns > 0);
        let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().map(var).find(|locale| !locale.is_empty());
        let is_utf8 = locale.is_some_and(|locale| locale.to_lowercase().replace('-', "").contains("utf8"));
        let unicode = is_utf8 && std::io::stdout().is_terminal();
        Style { format, colour, unicode, zone, columns: columns.or_else(terminal::columns).unwrap_or(150) }
    }

    /// Returns a status in its colour.
    pub fn status(&self, status: &str) -> String {
        let code = match status {
            "succeeded" => 92,
            "failed" => 91,
            "timeout" => 33,
            "delayed" => 94,
            _ => 93,
        };
        self.paint(code, status)
    }

    fn paint(&self, code: u8, text: &str) -> String {
        if self.colour { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_owned() }
    }
}
