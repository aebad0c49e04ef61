//! Scripts whose first line names StackStorm's own Python, such as `#!/opt/stackstorm/st2/bin/python`, because they
//! rely on its packages. Where that interpreter is missing, they run with the pack's interpreter.

use std::path::Path;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

use crate::python_script::interpreter::is_system;
use crate::runner::{Attempt, AttemptError};
use crate::shell::args::quote;

/// Path prefixes of StackStorm's interpreters.
const STACKSTORMS: [&str; 2] = ["/opt/stackstorm/st2/bin/python", "/opt/stackstorm/virtualenvs/"];

/// Maximum length of the first line that Linux reads.
const LONGEST: u64 = 256;

/// Returns what precedes the script in the command line: variables and the interpreter; empty for most scripts.
///
/// The variables are set in the command line because sudo preserves neither `PYTHONPATH` nor `PATH`.
pub async fn interpreter(run: &Attempt<'_>, pack_directory: &Path, line: &str) -> Result<String, AttemptError> {
    let Some((named, option)) = stackstorms_python(line) else { return Ok(String::new()) };
    if tokio::fs::try_exists(named).await.unwrap_or(false) {
        return Ok(String::new());
    }
    if !is_system(&run.action.pack) {
        // A separate program can't wait at its imports, so it starts after the first attempt to install them.
        run.host.options.python.base_packages.wait_ready().await;
    }
    let python = run.interpreter(pack_directory).await?;
    let sdk = &run.host.options.python.sdk_path;
    let mut command = format!("PYTHONPATH={}", quote(&sdk.to_string_lossy()));
    if let Some(packages) = &python.base_packages {
        command.push_str(&format!(":{}", quote(&packages.to_string_lossy())));
    }
    command.push_str("${PYTHONPATH:+:$PYTHONPATH} ");
    if let Some(virtualenv) = &python.virtualenv {
        // For programs that the pack's requirements install; those of the machine take precedence.
        command.push_str(&format!("PATH=\"$PATH\":{} ", quote(&virtualenv.join("bin").to_string_lossy())));
    }
    command.push_str(&quote(&python.executable.to_string_lossy()));
    if let Some(option) = option {
        command.push_str(&format!(" {}", quote(option)));
    }
    command.push(' ');
    Ok(command)
}

pub async fn first_line(file: &Path) -> Option<String> {
    let file = tokio::fs::File::open(file).await.ok()?;
    let mut line = Vec::new();
    BufReader::new(file.take(LONGEST)).read_until(b'\n', &mut line).await.ok()?;
    String::from_utf8(line).ok()
}

/// Returns the interpreter and its optional argument if the line names one of StackStorm's Pythons.
fn stackstorms_python(line: &str) -> Option<(&str, Option<&str>)> {
    let line = line.strip_prefix("#!")?.trim();
    let (named, option) =
        line.split_once(char::is_whitespace).map_or((line, None), |(named, rest)| (named, Some(rest)));
    let is_python = Path::new(named).file_name()?.to_str()?.starts_with("python");
    let is_theirs = STACKSTORMS.iter().any(|place| named.starts_with(place));
    (is_python && is_theirs).then_some((named, option.map(str::trim)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stackstorms_own_pythons() {
        let own = "/opt/stackstorm/st2/bin/python3";
        assert_eq!(stackstorms_python(&format!("#! {own} -u\n")), Some((own, Some("-u"))));
        let pack = "/opt/stackstorm/virtualenvs/ansible/bin/python";
        assert_eq!(stackstorms_python(&format!("#!{pack}\r\n")), Some((pack, None)));
        for other in ["#!/usr/bin/env python3", "#!/opt/stackstorm/virtualenvs/a/bin/ansible", "print()", "#!", ""] {
            assert_eq!(stackstorms_python(other), None, "{other}");
        }
    }
}
