//! Details that are too long for the lists and pages that show an approval.

use model::FileRef;

use crate::attempt_files::store_text;
use crate::runner::{Attempt, AttemptError};

pub(super) const FILE_NAME: &str = "details.txt";
const MAX_SHOWN_CHARS: usize = 10_000;

/// Returns the text to show. If that is only the start of the details, it says so, and a file has all of them.
pub(super) async fn shorten(run: &Attempt<'_>, details: String) -> Result<(String, Option<FileRef>), AttemptError> {
    let total = details.chars().count();
    if total <= MAX_SHOWN_CHARS {
        return Ok((details, None));
    }
    let file = store_text(run, FILE_NAME, &details).await?;
    let shown = format!(
        "Only the first {MAX_SHOWN_CHARS} of {total} characters are shown. Read the file {FILE_NAME} before you decide:\n\
         st2 execution download {} {}\n\n{details:.MAX_SHOWN_CHARS$}\n\n[Continued in {FILE_NAME}]",
        run.execution.id, file.id
    );
    Ok((shown, Some(file)))
}
