//! `st2 pack test`: runs `squall pack test`, which needs no node, only the SDK that `squall` contains.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process;

use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};

const PROGRAM: &str = "squall";

/// Describes `squall pack test`, which gets the arguments unchanged.
pub fn command() -> Command {
    let args = [
        argument("pack", "Directory of a pack, or name of a pack that a node on this machine has")
            .required(false)
            .value_parser(resource_name),
        option("-p --path", "Directory or name of the pack, as for st2-run-pack-tests"),
        option("--data-dir", "Data directory of the node"),
        option("-f --file", "Run only this file, folder, class or test: workflows/x.yaml, test_x.py::Class::test_y"),
        flag("-c --coverage", "List the tasks, transitions and lines of Python that no test reaches"),
        option("--junit", "Write a report in JUnit's XML format to this file"),
        flag("-j --just-tests", "Reuse the virtualenv of the last run unchanged"),
        flag("-t --timing", "Show the duration of each test"),
        flag("-v --verbose", "Show the output of pip"),
        flag("-x --no-virtualenv", "Run without a virtualenv, with the packages that the interpreter has"),
        option("--python", "Python interpreter to use"),
    ];
    let about = "Run the tests of a pack on this machine";
    Command::without_credential("test", about, args, run)
}

/// Replaces this process by `squall pack test`. Returns only if that can't be started.
async fn run(context: &Context) -> Result<()> {
    let ourselves = std::env::current_exe().ok();
    let beside = ourselves.as_deref().and_then(Path::parent).map(|folder| folder.join(PROGRAM));
    let program = beside.filter(|path| path.is_file()).unwrap_or_else(|| PathBuf::from(PROGRAM));
    let error = process::Command::new(&program).args(["pack", "test"]).args(&context.words).exec();
    Err(match error.kind() {
        std::io::ErrorKind::NotFound => Error::failed(
            "pack tests require the squall binary, which is neither next to st2 nor on the PATH.\nRun this where \
             Squall is installed.",
        ),
        _ => Error::failed(format!("cannot start {}: {error}", program.display())),
    })
}
