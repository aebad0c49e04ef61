//! Context of a command: the client, the arguments and the output.

use model::Object;
use pycompat::yaml::{Conversion, Outline};
use serde_json::Value;

use crate::args::Matches;
use crate::client::Client;
use crate::error::{Error, Result};
use crate::output::{Format, Style, execution, table, value};
use crate::terminal::print_line;

pub struct Context {
    pub client: Client,
    pub matches: Matches,
    /// Words from which `matches` was parsed.
    pub words: Vec<String>,
    pub style: Style,
}

impl Context {
    /// Returns the requested attributes. `None` means all, or those that the command chooses.
    pub fn attributes(&self) -> Option<Vec<&str>> {
        let names: Vec<&str> = self.matches.all("attr").iter().flat_map(|name| name.split(',')).collect();
        (!names.is_empty() && !self.everything()).then_some(names)
    }

    /// Returns `true` for `-a all`.
    pub fn everything(&self) -> bool {
        self.matches.all("attr").iter().any(|name| name == "all")
    }

    /// Returns the columns of a list: the requested ones, all that its documents have, or else the `usual` ones.
    pub fn columns<'a>(&'a self, documents: &'a [Value], usual: &[&'a str]) -> Vec<&'a str> {
        if self.everything() { value::union(documents) } else { self.attributes().unwrap_or_else(|| usual.to_vec()) }
    }

    /// Returns the widths of `-w`.
    pub fn widths(&self) -> Vec<usize> {
        let widths = self.matches.all("width").iter();
        widths.map(|text| text.trim().parse().unwrap_or(1).max(1)).collect()
    }

    /// Returns a required argument.
    pub fn argument(&self, key: &str) -> Result<&str> {
        self.matches.one(key).ok_or_else(|| Error::failed(format!("argument {key} is missing")))
    }

    /// Returns the value of a duration option in whole units. It must not be negative.
    pub fn duration(&self, key: &str, unit: model::ConfigDuration) -> Result<Option<u64>> {
        let number = self.matches.duration(key, unit).map(u64::try_from).transpose();
        number.map_err(|_| Error::failed(format!("--{key} must not be negative")))
    }

    /// Prints an object: the requested attributes, or first those of `order` and then the others. With `exact` the
    /// others are left out.
    pub fn show(&self, document: &Value, order: &[&str], exact: bool) {
        let names = match self.attributes() {
            Some(names) => names,
            None if exact && !self.everything() => order.to_vec(),
            None => value::ordered(document, order),
        };
        let table = || table::properties(names.iter().map(|name| (*name, value::object_cell(document, name))));
        print_line(&self.style.format.data(&value::pick(document, &names)).unwrap_or_else(table));
    }

    /// Prints a list, and returns the table if it was printed as one.
    pub fn show_list(&self, documents: &[Value], columns: &[&str]) -> Option<String> {
        self.show_list_with_widths(documents, columns, &self.widths())
    }

    /// Like [`Context::show_list`], but with these widths instead of those of `-w`.
    pub fn show_list_with_widths(&self, documents: &[Value], columns: &[&str], widths: &[usize]) -> Option<String> {
        if documents.is_empty() && self.style.format == Format::Human {
            print_line("No matching items found");
            return None;
        }
        self.show_grid(documents, columns, widths, false)
    }

    /// Like [`Context::show_list_with_widths`], but prints an empty list as an empty table. With `has_statuses`, the
    /// column `status` has those of executions, which are coloured.
    pub fn show_grid(
        &self,
        documents: &[Value],
        columns: &[&str],
        widths: &[usize],
        has_statuses: bool,
    ) -> Option<String> {
        if self.style.format != Format::Human {
            let picked = documents.iter().map(|document| value::pick(document, columns)).collect();
            print_line(&self.style.format.data(&picked).unwrap_or_default());
            return None;
        }
        let cell = |document: &Value, name: &str| {
            let text = value::list_cell(document, name, self.style.zone);
            if has_statuses && name == "status" { execution::status_cell(&text, &self.style) } else { text }
        };
        let cells = |document| columns.iter().map(|name| cell(document, name)).collect();
        let rows: Vec<Vec<String>> = documents.iter().map(cells).collect();
        let limits = match widths.is_empty() && (self.everything() || self.matches.has("detail")) {
            true => vec![Some(self.style.columns); columns.len()],
            false => table::limits(columns, &rows, widths, self.style.columns),
        };
        let grid = table::grid(columns, &rows, &limits);
        print_line(&grid);
        Some(grid)
    }
}

/// Reads a JSON or YAML file that describes a resource. A duplicate YAML key is an error.
pub fn load_file(path: &str) -> Result<Value> {
    load_file_with_texts(path, |_| false)
}

/// Like [`load_file`], but warns where YAML has changed what was probably meant as text.
pub fn load_file_with_texts(path: &str, is_text: fn(&Conversion) -> bool) -> Result<Value> {
    let file = std::path::Path::new(path);
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let bytes = std::fs::read(file).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Error::failed(format!("File \"{}\" does not exist.", absolute.display())),
        _ => Error::failed(format!("File \"{}\" can't be read: {error}", absolute.display())),
    })?;
    let wrong = |error: String| Error::failed(format!("{path}: {error}"));
    let text = model::text::decode(bytes).map_err(|error| wrong(error.to_string()))?;
    let extension = file.extension().map(|extension| extension.to_string_lossy().to_lowercase()).unwrap_or_default();
    match extension.as_str() {
        "json" => serde_json::from_str(&text).map_err(|error| wrong(error.to_string())),
        "yaml" | "yml" => {
            let conversions = Outline::new(&text).conversions().into_iter().filter(|found| !found.value.is_null());
            for Conversion { path: field, line, written, value } in conversions.filter(is_text) {
                let change = format!("{path}:{line}: {}: YAML reads {written} as {value}", field.join("."));
                crate::terminal::print_warning(&format!("{change}. To keep the text, write \"{written}\"."));
            }
            pycompat::yaml::load_rejecting_duplicates(&text).map_err(|error| wrong(error.to_string()))
        }
        other => Err(Error::failed(format!(
            "Unsupported meta type .{other}, file {path}. Allowed: ['.json', '.yaml', '.yml']"
        ))),
    }
}

/// Parses the value of an option that takes a JSON object.
pub fn json_object(option: &str, text: &str) -> Result<Object> {
    match serde_json::from_str(text) {
        Ok(Value::Object(object)) => Ok(object),
        Ok(_) => Err(Error::failed(format!("{option} isn't a JSON object"))),
        Err(error) => Err(Error::failed(format!("{option} isn't JSON: {error}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_windows_are_read_and_duplicate_keys_are_named() {
        let directory = tempfile::tempdir().unwrap();
        let load = |name: &str, text: &str| {
            let path = directory.path().join(name);
            std::fs::write(&path, text).unwrap();
            load_file(path.to_str().unwrap())
        };
        assert_eq!(load("keys.JSON", "\u{feff}[1]\r\n").unwrap(), serde_json::json!([1]));
        assert_eq!(load("rule.yaml", "\u{feff}name: a\r\n").unwrap(), serde_json::json!({"name": "a"}));
        let error = load("twice.yaml", "name: a\nname: b\n").unwrap_err().to_string();
        assert!(error.ends_with("twice.yaml: line 2, column 1: found duplicate key \"name\""), "{error}");
    }
}
