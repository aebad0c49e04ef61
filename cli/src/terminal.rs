//! The terminal: its width, printing, and reading what a person types.

use std::io::{IsTerminal as _, Write as _};
use std::sync::OnceLock;

use nix::libc;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
use nix::sys::termios::{self, LocalFlags, SetArg};

use crate::error::{Error, Result};

/// Returns the width of the terminal, if there is one. Standard output may be redirected, as in `st2 rule list | less`,
/// so all three standard streams are tried.
pub fn columns() -> Option<usize> {
    [libc::STDIN_FILENO, libc::STDOUT_FILENO, libc::STDERR_FILENO].into_iter().find_map(width)
}

#[allow(unsafe_code)]
fn width(terminal: i32) -> Option<usize> {
    nix::ioctl_read_bad!(window_size, libc::TIOCGWINSZ, libc::winsize);
    let mut size = libc::winsize { ws_row: 0, ws_col: 0, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: the call only fills the struct it is given
    unsafe { window_size(terminal, &raw mut size) }.ok()?;
    (size.ws_col > 0).then_some(size.ws_col as usize)
}

/// Prints a line. If nobody reads the output any more, the program ends without an error.
pub fn print_line(text: &str) {
    print_now(&format!("{text}\n"));
}

/// Prints text without a line break, at once. The program ends with exit code 1 if the text can't be written, for
/// example on a full disk.
pub fn print_now(text: &str) {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => {}
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => std::process::exit(0),
        Err(error) => {
            print_line_to_stderr(&format!("ERROR: cannot write the output: {error}"));
            std::process::exit(1);
        }
    }
}

/// Prints a line to standard error. The command goes on if nobody can read it, as in `st2 rule list 2>&1 | head -1`.
pub fn print_line_to_stderr(text: &str) {
    print_to_stderr(&format!("{text}\n"));
}

/// Like [`print_line_to_stderr`], but without a line break.
pub fn print_to_stderr(text: &str) {
    // there is no other place to report this
    let _ = std::io::stderr().write_all(text.as_bytes());
}

/// Returns `true` if standard error is a terminal, where a person reads it. Programs get what StackStorm's client
/// prints.
pub fn shows_advice() -> bool {
    std::io::stderr().is_terminal()
}

/// Prints a warning to standard error, also in scripts.
pub fn print_warning(text: &str) {
    print_line_to_stderr(&format!("Warning: {}", crate::output::control::escape(text)));
}

/// Prints advice to standard error, for persons only.
pub fn print_advice(text: &str) {
    if shows_advice() {
        print_line_to_stderr(text);
    }
}

/// The advice of [`advise_on_interrupt`].
static INTERRUPT_ADVICE: OnceLock<String> = OnceLock::new();

/// Makes Ctrl-C print this advice before it ends the program, for persons only. The first advice stays.
#[allow(unsafe_code)]
pub fn advise_on_interrupt(text: &str) {
    if !shows_advice() || INTERRUPT_ADVICE.set(format!("\n{text}\n")).is_err() {
        return;
    }
    let action = SigAction::new(SigHandler::Handler(advise_and_end), SaFlags::SA_RESETHAND, SigSet::empty());
    // SAFETY: the handler calls nothing but functions that signal handlers may call.
    // If this fails, Ctrl-C ends the program without the advice.
    let former = unsafe { sigaction(Signal::SIGINT, &action) };
    // scripts start background jobs in such a way that Ctrl-C doesn't end them
    if let Some(ignoring) = former.ok().filter(|former| matches!(former.handler(), SigHandler::SigIgn)) {
        // SAFETY: this is what was there before
        let _ = unsafe { sigaction(Signal::SIGINT, &ignoring) };
    }
}

/// Prints the advice and repeats the signal, which ends the program: `SA_RESETHAND` has restored the default handler.
#[allow(unsafe_code)]
extern "C" fn advise_and_end(signal: libc::c_int) {
    if let Some(text) = INTERRUPT_ADVICE.get() {
        // SAFETY: the text is whole and never changes; POSIX allows the call in signal handlers
        let _ = unsafe { libc::write(libc::STDERR_FILENO, text.as_ptr().cast(), text.len()) };
    }
    // SAFETY: POSIX allows the call in signal handlers
    unsafe { libc::raise(signal) };
}

/// Reads a line from standard input, without its line break. Fails if the input has ended.
///
/// The caller must not hold the lock of standard input.
pub fn read_line() -> Result<String> {
    let mut line = String::new();
    match std::io::stdin().read_line(&mut line) {
        Ok(0) => Err(Error::failed("no answer: the input has ended")),
        Ok(_) => Ok(line.trim_end_matches(['\n', '\r']).to_owned()),
        Err(error) => Err(Error::failed(format!("cannot read the answer: {error}"))),
    }
}

/// Like [`read_line`], but a terminal doesn't show what is typed.
pub fn read_hidden() -> Result<String> {
    let hidden = Hidden::begin();
    let line = read_line();
    if hidden.is_some() {
        // the line break wasn't shown either
        print_line_to_stderr("");
    }
    line
}

/// The terminal's settings before the first secret was read.
static SHOWN: OnceLock<libc::termios> = OnceLock::new();

/// Guard that hides what is typed at the terminal. Typing is shown again when the guard is dropped or a signal ends the
/// program.
struct Hidden {
    handlers: Vec<(Signal, SigAction)>,
}

impl Hidden {
    /// Returns `None` if standard input is not a terminal.
    #[allow(unsafe_code)]
    fn begin() -> Option<Hidden> {
        let mut settings = termios::tcgetattr(std::io::stdin()).ok()?;
        SHOWN.get_or_init(|| settings.clone().into());
        let action = SigAction::new(SigHandler::Handler(show_and_end), SaFlags::SA_RESETHAND, SigSet::empty());
        let signals = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP, Signal::SIGQUIT];
        // SAFETY: the handler calls nothing but functions that signal handlers may call
        let handle = |signal| unsafe { sigaction(signal, &action) }.ok().map(|old| (signal, old));
        let hidden = Hidden { handlers: signals.into_iter().filter_map(handle).collect() };
        settings.local_flags.remove(LocalFlags::ECHO);
        // if this fails the secret is shown; there is no better way to continue
        let _ = termios::tcsetattr(std::io::stdin(), SetArg::TCSANOW, &settings);
        Some(hidden)
    }
}

impl Drop for Hidden {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        show();
        for (signal, old) in &self.handlers {
            // SAFETY: these are the handlers that were there before
            let _ = unsafe { sigaction(*signal, old) };
        }
    }
}

#[allow(unsafe_code)]
fn show() {
    if let Some(settings) = SHOWN.get() {
        // SAFETY: the settings are whole and never change; POSIX allows the call in signal handlers
        unsafe { libc::tcsetattr(libc::STDIN_FILENO, libc::TCSANOW, settings) };
    }
}

/// Makes typing visible again and repeats the signal, which ends the program: `SA_RESETHAND` has restored the default
/// handler.
#[allow(unsafe_code)]
extern "C" fn show_and_end(signal: libc::c_int) {
    show();
    // SAFETY: POSIX allows the call in signal handlers
    unsafe { libc::raise(signal) };
}
