//! INI files such as `~/.st2/config` and `st2.conf`, as Python's `configparser` reads them. Rewriting keeps comments.

/// Content of an INI file. If a setting occurs several times, the last one counts.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Ini {
    lines: Vec<Line>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Line {
    Section(String),
    Setting(String, String),
    Other(String),
}

/// A line that isn't a section, setting or comment.
#[derive(Debug, thiserror::Error)]
#[error("line {number}: neither a section nor a setting: {text}")]
pub struct InvalidLine {
    pub number: usize,
    pub text: String,
}

impl Ini {
    /// Parses a file.
    pub fn parse(text: &str) -> Result<Ini, InvalidLine> {
        let mut lines = Vec::new();
        // indentation of the last setting, whose value may continue on the next line
        let mut open = None;
        for (index, line) in text.lines().enumerate() {
            let trimmed = line.trim();
            let indent = line.len() - line.trim_start().len();
            let comment = trimmed.is_empty() || trimmed.starts_with(['#', ';']);
            let is_continuation = !comment && open.is_some_and(|open| indent > open);
            let last = lines.iter_mut().rev().find_map(|line| match line {
                Line::Setting(_, value) if is_continuation => Some(value),
                _ => None,
            });
            if let Some(value) = last {
                value.push('\n');
                value.push_str(trimmed);
                continue;
            }
            if comment {
                lines.push(Line::Other(line.to_owned()));
            } else if let Some(name) = trimmed.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                lines.push(Line::Section(name.trim().to_owned()));
                open = None;
            } else if let Some((name, value)) = trimmed.split_once(['=', ':']) {
                lines.push(Line::Setting(name.trim().to_lowercase(), value.trim().to_owned()));
                open = Some(indent);
            } else {
                return Err(InvalidLine { number: index + 1, text: trimmed.to_owned() });
            }
        }
        Ok(Ini { lines })
    }

    /// Returns the value of a setting; an empty one counts as missing.
    pub fn get(&self, section: &str, option: &str) -> Option<&str> {
        let mut current = "";
        let mut found = None;
        for line in &self.lines {
            match line {
                Line::Section(name) => current = name,
                Line::Setting(name, value) if current == section && name == option => found = Some(value.as_str()),
                _ => {}
            }
        }
        found.filter(|value| !value.is_empty())
    }

    /// Sets or (with `None`) removes a setting.
    pub fn set(&mut self, section: &str, option: &str, value: Option<&str>) {
        let mut current = String::new();
        self.lines.retain(|line| {
            if let Line::Section(name) = line {
                current.clone_from(name);
            }
            !(current == section && matches!(line, Line::Setting(name, _) if name == option))
        });
        let Some(value) = value else { return };
        let setting = Line::Setting(option.to_owned(), value.to_owned());
        match self.lines.iter().position(|line| matches!(line, Line::Section(name) if name == section)) {
            Some(at) => self.lines.insert(at + 1, setting),
            None => self.lines.extend([Line::Section(section.to_owned()), setting]),
        }
    }

    pub fn text(&self) -> String {
        let lines = self.lines.iter().map(|line| match line {
            Line::Section(name) => format!("[{name}]\n"),
            Line::Setting(name, value) => format!("{name} = {}\n", value.replace('\n', "\n\t")),
            Line::Other(text) => format!("{text}\n"),
        });
        lines.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_and_rewritten() {
        let mut ini =
            Ini::parse("# mine\n[credentials]\nusername = a\nPassword=b = c\n[cli]\ntimezone: UTC\n").unwrap();
        assert_eq!(ini.get("credentials", "password"), Some("b = c"));
        assert_eq!(ini.get("cli", "timezone"), Some("UTC"));
        assert_eq!(ini.get("cli", "username"), None);
        ini.set("credentials", "username", Some("z"));
        ini.set("credentials", "password", None);
        ini.set("api", "url", Some("u"));
        assert_eq!(ini.text(), "# mine\n[credentials]\nusername = z\n[cli]\ntimezone = UTC\n[api]\nurl = u\n");
        let mut long = Ini::parse("[a]\n  b = 1\n    2\n  c: x = y\n\t; no\n").unwrap();
        assert_eq!((long.get("a", "b"), long.get("a", "c")), (Some("1\n2"), Some("x = y")));
        long.set("a", "c", None);
        assert_eq!(long.text(), "[a]\nb = 1\n\t2\n\t; no\n");
        assert!(Ini::parse("junk").unwrap_err().to_string().starts_with("line 1"));
    }
}
