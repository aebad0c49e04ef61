//! The parameters `source` and `destination`.

use model::Object;

use crate::runner::AttemptError;
use crate::shell::execute::text;

/// Paths that begin with `/` or `./`, so that no program takes them for options. Relative ones start at the login's home.
#[derive(Debug, PartialEq, Eq)]
pub struct CopyPaths {
    pub source: String,
    /// The destination's directory, with a final slash.
    pub directory: String,
    pub name: String,
}

impl CopyPaths {
    pub fn from_parameters(parameters: &Object) -> Result<Self, AttemptError> {
        let path = |name: &str| match text(parameters, name).unwrap_or_default() {
            "" => Err(AttemptError(format!("\"{name}\" is empty."))),
            path if path.contains('\0') => Err(AttemptError(format!("\"{name}\" contains a NUL byte."))),
            path if path.starts_with('/') || path.starts_with("./") => Ok(path.to_owned()),
            path => Ok(format!("./{}", path.strip_prefix("~/").unwrap_or(path))),
        };
        let source = path("source")?;
        let destination = path("destination")?;
        let (directory, name) = split(&destination);
        let name = if name.is_empty() { split(&source).1 } else { name };
        Ok(Self { directory: directory.to_owned(), name: name.to_owned(), source })
    }

    pub fn destination(&self) -> String {
        format!("{}{}", self.directory, self.name)
    }
}

/// Splits a path after its last slash.
fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn paths(source: &str, destination: &str) -> Result<CopyPaths, AttemptError> {
        CopyPaths::from_parameters(json!({"source": source, "destination": destination}).as_object().unwrap())
    }

    #[test]
    fn destination_has_a_directory_and_a_name() {
        for (given, wanted) in
            [("/b", "/b"), ("/b/", "/b/a.sql"), ("/", "/a.sql"), ("-n", "./-n"), ("~/x/y", "./x/y"), ("~/", "./a.sql")]
        {
            assert_eq!(paths("/srv/a.sql", given).unwrap().destination(), wanted);
        }
        assert_eq!(paths("-a", "b").unwrap().source, "./-a");
        assert!(paths("", "b").is_err() && paths("a", "b\0").is_err());
    }
}
