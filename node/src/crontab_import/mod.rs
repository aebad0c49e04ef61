//! `squall pack new --from-crontab`: a script, an action and a rule for each job, and a route for each `MAILTO`.

mod arguments;
mod jobs;
mod mail;
mod metadata;
mod names;
mod programs;
mod report;
mod script;
mod suspects;
mod syntax;
mod timing;

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, ensure};

pub use arguments::CrontabArguments;

const MAX_CRONTAB_BYTES: u64 = 256 * 1024;

pub struct ImportedPack {
    /// Paths in the pack, and texts.
    pub files: Vec<(String, String)>,
    pub summary: String,
    /// Commands that install and check the pack, from its directory.
    pub next_steps: Vec<String>,
    /// Set if every line was translated.
    pub is_complete: bool,
}

/// Translates a crontab. Fails if the options are invalid, or if it has no job that can be translated.
pub fn import(file: &Path, pack: &str, author: &str, arguments: &CrontabArguments) -> Result<ImportedPack> {
    arguments.check()?;
    let text = read(file).with_context(|| format!("can't read the crontab {}", file.display()))?;
    let translation = jobs::translate(&text, arguments)?;
    ensure!(!translation.jobs.is_empty(), "the crontab has no job to import\n{}", report::omissions(&translation));
    let routes = mail::routes(&translation.jobs);
    let summary = report::summary(&translation, &routes, arguments);
    let readme = format!(
        "# {pack}\n\nThis pack was imported from a crontab. The commands are in the scripts in `actions/`, and their \
         schedules in `rules/`.\nAfter a change, run `st2 pack install .` again.\n{summary}"
    );
    let mut files = vec![("pack.yaml".to_owned(), metadata::manifest(pack, author)), ("README.md".to_owned(), readme)];
    for job in &translation.jobs {
        files.push((format!("actions/{}", script::file_name(job)), script::text(job)));
        files.push((format!("actions/{}.yaml", job.name), metadata::action(job, arguments)));
        if let Some(timing) = &job.timing {
            files.push((format!("rules/{}.yaml", job.name), metadata::rule(pack, job, timing)));
        }
    }
    let mut next_steps = Vec::new();
    if arguments.smtp_user.is_some() && !routes.is_empty() {
        next_steps.push(format!("st2 key set --encrypt {}", mail::password_key(pack)));
    }
    next_steps.push("st2 pack install .    # then remove these jobs from cron, or they run twice".to_owned());
    for route in &routes {
        files.push((format!("routes/{}.yaml", route.name), metadata::route(pack, route, arguments)));
        next_steps.push(format!("st2 route test {pack}.{}", route.name));
    }
    next_steps.push("st2 schedule list".to_owned());
    Ok(ImportedPack { files, summary, next_steps, is_complete: translation.omissions.is_empty() })
}

fn read(file: &Path) -> Result<String> {
    let source: Box<dyn Read> =
        if file == Path::new("-") { Box::new(std::io::stdin()) } else { Box::new(File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(MAX_CRONTAB_BYTES + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() as u64 <= MAX_CRONTAB_BYTES, "it is larger than {} KiB", MAX_CRONTAB_BYTES / 1024);
    Ok(model::text::decode(bytes)?)
}
