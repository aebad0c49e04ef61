//! A rough reading of which programs a line of a script runs.

/// A word that is followed by a command.
struct Wrapper {
    names: &'static [&'static str],
    options_with_value: &'static [&'static str],
    /// Number of other arguments before the command.
    operands: usize,
}

const WRAPPERS: [Wrapper; 8] = [
    Wrapper {
        names: &["!", "{", "do", "elif", "else", "eval", "exec", "if", "then", "time", "until", "while"],
        options_with_value: &[],
        operands: 0,
    },
    Wrapper { names: &["bash", "chronic", "cronic", "nohup", "setsid", "sh"], options_with_value: &[], operands: 0 },
    Wrapper { names: &["env", "runuser", "sudo"], options_with_value: &["-g", "-u"], operands: 0 },
    Wrapper { names: &["ionice", "nice"], options_with_value: &["-c", "-n"], operands: 0 },
    Wrapper { names: &["xargs"], options_with_value: &["-I", "-P", "-n"], operands: 0 },
    Wrapper { names: &["flock"], options_with_value: &["-E", "-w"], operands: 1 },
    Wrapper { names: &["timeout"], options_with_value: &["-k", "-s"], operands: 1 },
    Wrapper { names: &["su"], options_with_value: &["-s"], operands: 1 },
];

/// Returns the program of each command. That includes the first word of a call such as `run(["ls", "-l"])`.
pub fn programs(line: &str) -> impl Iterator<Item = &str> {
    line.split([';', '&', '|', '(', '`']).filter_map(program)
}

fn program(command: &str) -> Option<&str> {
    let mut words = command.split_whitespace();
    let mut options_with_value: &[&str] = &[];
    let mut operands = 0;
    loop {
        let written = words.next()?;
        let word = written.trim_matches(['\'', '"', '[', ',']);
        let name = word.rsplit('/').next().unwrap_or(word);
        let is_case_pattern = written.ends_with(')');
        if options_with_value.contains(&word) {
            words.next();
        } else if word.starts_with('-') || word.contains('=') || is_case_pattern {
            continue;
        } else if operands > 0 {
            operands -= 1;
        } else if let Some(wrapper) = WRAPPERS.iter().find(|wrapper| wrapper.names.contains(&name)) {
            options_with_value = wrapper.options_with_value;
            operands = wrapper.operands;
        } else {
            return Some(word);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_not_programs() {
        for (line, expected) in [
            ("mongodump -d st2", "mongodump"),
            ("nice -n 5 chown -R 'st2' /srv/data", "chown"),
            ("sudo -u st2 backup", "backup"),
            ("su - st2 -c 'backup now'", "backup"),
            ("cd /srv && A=1 /usr/bin/timeout -k 5 60 st2 run a | grep -c st2", "cd st2 grep"),
            ("flock -n /run/lock sh -c 'st2 run a'", "st2"),
            ("if true; then region=$(st2 key get region); fi", "true st2 fi"),
            ("start) st2 run a ;;", "st2"),
            ("subprocess.run([\"st2\", \"run\"])", "subprocess.run st2"),
        ] {
            assert_eq!(Vec::from_iter(programs(line)).join(" "), expected, "{line}");
        }
    }
}
