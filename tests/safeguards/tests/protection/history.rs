//! The events that administrators, approvers and the hosts have seen, in order. The node's own records of
//! consent aren't among them.

use std::collections::BTreeSet;

use super::scenario::{PolicyName, Protection};

/// The number of an outermost execution. Each re-run, and each retry by a policy, has its own.
pub type RunNumber = usize;

#[derive(Debug, Clone)]
pub enum Event {
    /// `None` if it was deleted.
    Policy(PolicyName, Option<Protection>),
    /// The host has joined `prod`, or left it.
    Regrouped(String),
    NodeLost,
    Began(Run),
    /// A user's request for the run had this list in `hosts`.
    Named {
        run: RunNumber,
        action: String,
        list: String,
    },
    Asked(Question),
    /// The policy's approver has decided, and has seen these hosts.
    Decided {
        question: Question,
        is_approved: bool,
    },
    Login(Login),
}

#[derive(Debug, Clone)]
pub struct Run {
    pub number: RunNumber,
    /// The earlier run that this partial re-run continues.
    pub continues: Option<RunNumber>,
}

#[derive(Debug, Clone)]
pub struct Question {
    pub run: RunNumber,
    pub policy: PolicyName,
    pub hosts: BTreeSet<String>,
}

#[derive(Debug, Clone)]
pub struct Login {
    pub run: RunNumber,
    /// The name of the machine, whichever way it was addressed.
    pub host: String,
    /// The action, and the saved workflows above it.
    pub exemptible: Vec<String>,
    pub is_cleanup: bool,
    /// Only for the counts of situations, such as "in a re-run".
    pub circumstances: Vec<&'static str>,
}
