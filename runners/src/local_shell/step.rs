//! The script of a step on the node. No shell stays between the node and the script, so that it ends as it would on a host.

use serde_json::json;

use crate::process::spawn::Environment;
use crate::process::{Exit, ProcessOutcome};
use crate::runner::{Attempt, AttemptError, AttemptOutcome};
use crate::shell::args::quote;
use crate::shell::execute::{Account, parameter_variables, user_environment};
use crate::shell::outcome::{self, OutputForm, STOPPED_CODE, STOPPED_TEXT};
use crate::shell::program::{Program, Surroundings};
use crate::shell::step_script::{BASH, StepScript};
use crate::shell::step_variables::{self, EXECUTION_VARIABLE, TRACE_PROMPT};
use crate::shell::sudo::SH;

/// A shell's exit code for a command that a signal has ended is this plus the signal's number.
const SIGNAL_CODES: i32 = 128;

pub async fn run(run: &mut Attempt<'_>, script: StepScript) -> Result<AttemptOutcome, AttemptError> {
    let variables = parameter_variables(run, false)?;
    step_variables::check(&variables)?;
    let account = Account::of(run).await?;
    let launcher = script.launcher();
    let file = run.add_script(script.clone()).to_string_lossy().into_owned();
    let line = account.line(&format!("exec {SH} -c {} {}", quote(&launcher), quote(&file)));
    let carriers = step_variables::carriers(&variables);
    // The edit of a re-run can add variables.
    let mut given = Environment::new();
    user_environment(&run.parameters.runner, &mut given)?;
    given.extend(carriers.clone());
    let environment = account.prepare(run, &line, given, false).await?;
    let surroundings = Surroundings::prepare(run).await?;
    let mut process = if line.uses_sudo {
        surroundings.spawn(Program::in_shell(SH, &format!("exec {}", line.command), environment), &line)?
    } else {
        let direct = interpreter(&script, &file, run.host.bash.as_deref()).and_then(|mut program| {
            program
                .environment
                .extend(environment.clone().into_iter().filter(|(name, _)| !carriers.contains_key(name)));
            program.environment.extend(variables);
            program.environment.extend(surroundings.cwd.clone().map(|cwd| ("PWD".to_owned(), cwd)));
            surroundings.spawn(program, &line).ok()
        });
        // The shell searches for other interpreters, and reports one that can't start.
        match direct {
            Some(process) => process,
            None => {
                let mut program = Program::in_shell(SH, &launcher, environment);
                program.args.push(file);
                surroundings.spawn(program, &line)?
            }
        }
    };
    process.0.set_mark(format!("{EXECUTION_VARIABLE}={}", run.execution.id));
    surroundings.finish(run, process, ending).await
}

/// Returns the script's interpreter, without an environment, unless it needs the launcher.
fn interpreter(script: &StepScript, file: &str, bash: Option<&str>) -> Option<Program> {
    let (name, arguments) = script.interpreter();
    let path = if name == BASH { bash.filter(|_| !script.names.contains("PATH"))? } else { name };
    let args = [name].into_iter().chain(arguments).chain([file]).map(str::to_owned).collect();
    let is_direct = path.starts_with('/') && !script.names.contains(TRACE_PROMPT);
    is_direct.then(|| Program { path: path.to_owned(), args, environment: Environment::new() })
}

fn ending(mut finished: ProcessOutcome, timeout: u64, form: OutputForm) -> AttemptOutcome {
    if let Exit::Signal(signal) = finished.exit {
        finished.exit = Exit::Code(SIGNAL_CODES + signal);
    }
    let is_stopped = finished.stopped.is_some();
    let mut ending = outcome::ending(finished, timeout, form);
    if is_stopped {
        ending.result.insert("return_code", json!(STOPPED_CODE));
        ending.result.insert("error", json!(STOPPED_TEXT));
    }
    ending
}
