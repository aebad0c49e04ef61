//! The changes between releases that show in content.

use api::upgrade_review::BehaviorChange;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    ForbiddenKey,
    UnknownOrigin,
    MixedTemplate,
    ComputedMention,
    ErrorMessage,
    AuthorizationHeader,
    ShortSecret,
    InquiryTtl,
    SshTimeout,
    DateFormats,
    MailFooter,
    MistralResult,
}

impl Change {
    pub fn describe(self, affected: Vec<String>) -> BehaviorChange {
        let (description, advice) = match self {
            Self::ForbiddenKey => (
                "a rule fails if it reads a key that its owner may not view",
                "Grant key_value_pair_view on the key, or have an administrator save the rule.",
            ),
            Self::UnknownOrigin => (
                "resources of unknown origin stay registered without their files",
                "Delete those that are left over from an earlier version of their pack.",
            ),
            Self::MixedTemplate => (
                "a template stays text if it shares a workflow's input or variable with untrusted text",
                "Give the template its own variable, or move it into the task's input.",
            ),
            Self::ComputedMention => (
                "a mention that an expression computes notifies nobody, unless a separate bot posts it",
                "Set mentions: true under the chat service's name in extra.",
            ),
            Self::ErrorMessage => {
                ("core.error doesn't expand commands and variables in its message", "Use core.local to expand them.")
            }
            Self::AuthorizationHeader => (
                "a webhook's event lacks the header Authorization if that held a credential of Squall",
                "Remove criteria that compare such a credential.",
            ),
            Self::ShortSecret => (
                "a secret of 4 or 5 bytes is masked wherever the same word occurs in a result",
                "Choose a longer secret.",
            ),
            Self::InquiryTtl => (
                "an inquiry expires after its ttl, even without purge_inquiries",
                "Set ttl: 0 to wait without a limit.",
            ),
            Self::SshTimeout => (
                "linux.wait_for_ssh honors its timeout instead of waiting 400 s",
                "Check that the timeout is long enough.",
            ),
            Self::DateFormats => {
                ("timediff_lt and timediff_gt match more date formats", "Check rules that never fired before.")
            }
            Self::MailFooter => {
                ("the footer of core.sendmail names Squall", "Check mail filters that match the footer.")
            }
            Self::MistralResult => (
                "the result of a failed Mistral workflow has its published variables",
                "Set output-on-error to choose the result.",
            ),
        };
        BehaviorChange { description: description.to_owned(), advice: advice.to_owned(), affected }
    }
}
