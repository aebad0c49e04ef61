//! `squall workflow convert`: translates Mistral workflows to Orquesta.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use pycompat::yaml::{Style, load_with_duplicate};
use workflow::mistral;

use crate::command::print;

/// Number of columns after which texts are folded.
const WIDTH: usize = 120;

/// Prints the translated workflows, and to standard error the places where their meaning differs.
pub fn run(file: &Path) -> Result<()> {
    let place = file.display();
    let text = std::fs::read_to_string(file).with_context(|| format!("can't read {place}"))?;
    let (document, duplicate) = load_with_duplicate(&text).with_context(|| format!("{place} is not valid YAML"))?;
    if let Some(duplicate) = duplicate {
        writeln!(std::io::stderr(), "{place}, {duplicate}: the last value is used")?;
    }
    ensure!(mistral::is_mistral(&document), "{place} is not a Mistral workflow or workbook with the version '2.0'");
    let faults = mistral::inspect(&document);
    for fault in &faults {
        writeln!(std::io::stderr(), "{}: {}", fault.spec_path.as_deref().unwrap_or("definition"), fault.message)?;
    }
    if !faults.is_empty() {
        bail!("{place} has {} errors", faults.len());
    }
    for conversion in mistral::convert(&document) {
        for (path, note) in &conversion.notes {
            let path = if path.is_empty() { String::new() } else { format!(".{path}") };
            writeln!(std::io::stderr(), "{}{path}: {note}", conversion.workflow)?;
        }
        let style = Style { width: WIDTH, allow_unicode: true, ..Style::default() };
        let definition = style.write(&conversion.definition);
        print(&format!("---\n# {}\n{}", conversion.workflow, definition.trim_end()))?;
    }
    Ok(())
}
