//! Confirmation of commands by a second factor: codes of an authenticator app (TOTP, RFC 6238).
//!
//! The secret is an encrypted pair of the datastore, in the scope of its user. Each code is accepted once, and after
//! several wrong codes none is accepted for a while.

use std::time::Duration;

use data_encoding::BASE32_NOPAD;
use domain::storage::conflict_retries::ConflictRetries;
use domain::{Services, datastore};
use hmac::{Hmac, KeyInit, Mac};
use model::{Scope, SecondFactorUse, Timestamp, Versioned};
use sha1::Sha1;
use store::{Batch, StoreError, StoreExt};

use crate::commands::CommandError;

/// Name of the datastore pair with the secret.
pub const SECRET_KEY: &str = "chatops_totp";

const DIGITS: usize = 6;
pub const STEP_SECONDS: i64 = 30;
/// Time steps for which the message with the last accepted code may come again: an hour. The API remembers for a day that
/// its command was run.
const MAX_REPEAT_STEPS: i64 = 3600 / STEP_SECONDS;
/// Wrong codes after which none is accepted for [`LOCK_DURATION`].
const MAX_FAILURES: u32 = 5;
const LOCK_DURATION: Duration = Duration::from_secs(15 * 60);

/// Splits a text that begins with a code.
pub fn split_code(text: &str) -> Option<(&str, &str)> {
    let (code, command) = text.split_once(' ')?;
    let is_code = code.len() == DIGITS && code.bytes().all(|byte| byte.is_ascii_digit());
    is_code.then(|| (code, command.trim_start()))
}

/// Checks a user's code. `message` is the key of the message with the code: the same message may come again.
pub async fn check(services: &Services, user: &str, code: &str, message: &str) -> Result<(), CommandError> {
    let rejected = |text: String| Err(CommandError::Rejected(text));
    let secret = match datastore::get(services, Scope::User, user, SECRET_KEY).await? {
        Some(pair) if pair.secret => datastore::decrypt_value(services, &pair)?,
        Some(_) => return rejected(format!("The key `{SECRET_KEY}` isn't encrypted: set it again with `--encrypt`.")),
        None => return rejected(format!("You have no second factor: store its secret as your key `{SECRET_KEY}`.")),
    };
    let secret: String = secret.chars().filter(|c| !c.is_whitespace() && *c != '=').collect();
    let Ok(secret) = BASE32_NOPAD.decode(secret.to_ascii_uppercase().as_bytes()) else {
        return rejected(format!("The key `{SECRET_KEY}` isn't a base32 secret."));
    };
    let mut conflicts = ConflictRetries::default();
    loop {
        let known = services.store.read::<SecondFactorUse>(SecondFactorUse::derive_id(user)).await?;
        let before = known.as_ref().map_or_else(|| SecondFactorUse::new(user), |known| known.doc.clone());
        let (after, outcome) = judge(&before, &secret, code, message, services.now());
        let outcome = outcome.map_err(|error| CommandError::Rejected(error.to_string()));
        if after == before {
            return outcome;
        }
        let mut batch = Batch::new();
        match known {
            Some(known) => batch.update(&Versioned { rev: known.rev, doc: after }),
            None => batch.insert(&after),
        };
        match services.store.commit(batch).await {
            Ok(_) => return outcome,
            // Another message of the user came first.
            Err(error @ (StoreError::Stale { .. } | StoreError::Duplicate { .. })) => conflicts.on_conflict(error)?,
            Err(error) => return Err(error.into()),
        }
    }
}

/// Reason why a code is rejected.
#[derive(Debug, PartialEq, thiserror::Error)]
enum CodeError {
    #[error("Too many wrong codes: wait 15 minutes.")]
    Locked,
    #[error("This code has already been used: wait for the next one.")]
    Used,
    #[error("The code is wrong.")]
    Wrong,
}

/// Decides about a code; returns the new record too.
fn judge(
    known: &SecondFactorUse,
    secret: &[u8],
    code: &str,
    message: &str,
    now: Timestamp,
) -> (SecondFactorUse, Result<(), CodeError>) {
    let mut record = known.clone();
    let current = now.as_micros() / 1_000_000 / STEP_SECONDS;
    let is_repeated = message == known.last_message && code == code_at(secret, known.last_step);
    if is_repeated && current - known.last_step < MAX_REPEAT_STEPS {
        return (record, Ok(()));
    }
    if known.locked_until.is_some_and(|until| now < until) {
        return (record, Err(CodeError::Locked));
    }
    // The clocks of phones may be a step off.
    let step = (current - 1..=current + 1).find(|step| code_at(secret, *step) == code);
    match step {
        Some(step) if step > known.last_step => {
            let last_message = message.to_owned();
            (SecondFactorUse { id: known.id, last_step: step, last_message, failures: 0, locked_until: None }, Ok(()))
        }
        Some(_) => (record, Err(CodeError::Used)),
        None => {
            record.failures += 1;
            if record.failures >= MAX_FAILURES {
                record.failures = 0;
                record.locked_until = Some(now.saturating_add(LOCK_DURATION));
            }
            (record, Err(CodeError::Wrong))
        }
    }
}

pub fn code_at(secret: &[u8], step: i64) -> String {
    #[expect(clippy::expect_used, reason = "HMAC takes keys of any size")]
    let mut mac = Hmac::<Sha1>::new_from_slice(secret).expect("any key size");
    mac.update(&step.to_be_bytes());
    let hash = mac.finalize().into_bytes();
    let offset = usize::from(hash[19] & 0xf);
    let number = u32::from_be_bytes([hash[offset], hash[offset + 1], hash[offset + 2], hash[offset + 3]]);
    format!("{:0DIGITS$}", (number & 0x7fff_ffff) % 10_u32.pow(DIGITS as u32))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Secret of the standard's examples.
    const SECRET: &[u8] = b"12345678901234567890";

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    #[test]
    fn codes_are_those_of_the_standard() {
        // The last six of the standard's eight digits.
        for (seconds, code) in [(59, "287082"), (1_111_111_109, "081804"), (2_000_000_000, "279037")] {
            assert_eq!(code_at(SECRET, seconds / STEP_SECONDS), code);
        }
    }

    #[test]
    fn code_is_accepted_once_and_a_step_late() {
        let (known, now) = (SecondFactorUse::new("ana"), at(1_111_111_109 + 30));
        let (known, outcome) = judge(&known, SECRET, "081804", "m1", now);
        assert_eq!((outcome, known.id), (Ok(()), SecondFactorUse::derive_id("ana")));
        assert_eq!(judge(&known, SECRET, "081804", "m2", now).1, Err(CodeError::Used));
        for (minutes, is_accepted) in [(0, true), (10, true), (60, false)] {
            let later = now.saturating_add(Duration::from_secs(60 * minutes));
            let (after, outcome) = judge(&known, SECRET, "081804", "m1", later);
            assert_eq!(outcome.is_ok(), is_accepted, "the same message after {minutes} minutes");
            assert!(!is_accepted || after == known);
        }
        let late = at(1_111_111_109 + 90);
        assert!(judge(&SecondFactorUse::new("ana"), SECRET, "081804", "m1", late).1.is_err());
    }

    #[test]
    fn wrong_codes_lock_the_second_factor() {
        let (mut known, now) = (SecondFactorUse::new("ana"), at(1_111_111_109));
        for _ in 0..MAX_FAILURES {
            let (next, outcome) = judge(&known, SECRET, "000000", "m", now);
            assert!(outcome.is_err() && next != known);
            known = next;
        }
        assert_eq!(judge(&known, SECRET, "081804", "m", now).1, Err(CodeError::Locked));
        let later = now.saturating_add(LOCK_DURATION);
        let code = code_at(SECRET, later.as_micros() / 1_000_000 / STEP_SECONDS);
        assert_eq!(judge(&known, SECRET, &code, "m", later).1, Ok(()));
    }

    #[test]
    fn code_is_split_from_its_command() {
        assert_eq!(split_code("081804 deploy web"), Some(("081804", "deploy web")));
        for text in ["081804", "81804 deploy", "0818045 deploy", "deploy 081804"] {
            assert_eq!(split_code(text), None, "{text}");
        }
    }
}
