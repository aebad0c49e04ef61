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
    ContextVariable,
    UrlHeader,
    TextBody,
    TaskPermissions,
    PolicyAuthor,
    FailingSensor,
    SensorFile,
    TemplateBesideText,
    EmptyDeciders,
    FractionalTtl,
    RemoteDirectory,
    WaitingItem,
    FailureWhilePausing,
    CancelWhen,
    UnrenderedRetry,
    TrackedRetry,
    UncountedFiring,
    HeldAlert,
    PackageSources,
    HostPolicy,
}

impl Change {
    pub fn describe(self, affected: Vec<String>) -> BehaviorChange {
        let (description, advice) = match self {
            Self::HostPolicy => (
                "an approval or window on a group or host takes effect, although releases before 0.6.0 ignored it",
                "Runs on these hosts now wait. Check who created each policy, and delete those that you don't want.",
            ),
            Self::PackageSources => (
                "nothing is installed for a script whose inline metadata has its own sources, such as tool.uv.sources",
                "Replace the setting with \"NAME @ URL\" or the nodes' index, and check what 0.5.0 has installed.",
            ),
            Self::HeldAlert => (
                "a freeze holds an action that a failure starts, unless it is known to change nothing",
                "If the rule's action only alerts people, list it under \"exempt\" in the window's parameters.",
            ),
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
            Self::ContextVariable => (
                "a workflow's own variable st2 doesn't decide whose keys it reads",
                "If a user with limited roles wrote the workflow, rotate the keys that it read.",
            ),
            Self::UrlHeader => (
                "a webhook's event lacks headers that repeat a URL with an API key or token",
                "Read trigger.query instead, and replace the keys that earlier events show.",
            ),
            Self::TextBody => (
                "a webhook accepts text and XML, for which a rule without criteria fires",
                "Add criteria if the rule relied on their rejection.",
            ),
            Self::TaskPermissions => (
                "permissions on a task follow its outermost workflow, not the task's action",
                "Grant action_view or action_execute on the workflow, if the role needs its tasks.",
            ),
            Self::PolicyAuthor => (
                "creating a policy needs action_modify on its action, but earlier policies stay in effect",
                "Check that these policies, which no pack defines, are wanted.",
            ),
            Self::FailingSensor => (
                "a sensor is failing instead of running after three failed polls in a row",
                "Alert on the states failing and backing-off.",
            ),
            Self::SensorFile => (
                "__file__ of a sensor that can't write to its folder is in the data directory",
                "Check paths that lead out of the directory of packs, and keep lasting state in the datastore.",
            ),
            Self::TemplateBesideText => (
                "templates beside untrusted text are rendered, also in a key that an event selects",
                "Don't store untrusted text under the prefix of such a key.",
            ),
            Self::EmptyDeciders => (
                "an approval fails if users and roles name nobody; if only one is empty, the other applies",
                "Check what the expressions can yield. To let anyone decide, leave both lists out.",
            ),
            Self::FractionalTtl => (
                "a ttl keeps its fraction of a minute, so 0.5 doesn't mean never",
                "Set ttl: 0 to wait without a limit.",
            ),
            Self::RemoteDirectory => {
                ("requests can set dir of a remote script", "Declare dir immutable in the action to prevent that.")
            }
            Self::WaitingItem => (
                "an item that waits for a person keeps its concurrency slot",
                "Raise concurrency to have more approvals open at once.",
            ),
            Self::FailureWhilePausing => (
                "a workflow that reaches fail or an unreachable join while it is pausing always fails",
                "Check the branches that run while it waits for a person.",
            ),
            Self::CancelWhen => (
                "an event doesn't cancel a key for which it also fires, and fires if it lacks a field of cancel_when",
                "Check that the criteria exclude events that shouldn't fire.",
            ),
            Self::UnrenderedRetry => (
                "a policy doesn't retry an execution whose rule couldn't render its parameters",
                "Give defaults to fields that events may lack.",
            ),
            Self::TrackedRetry => (
                "while_running waits for a policy's retries, and cancel_when cancels them",
                "Check that the key may stay busy until the last retry.",
            ),
            Self::UncountedFiring => (
                "once_within ignores executions that a policy cancels, and max_rate most failed enforcements",
                "Check that the rule may fire more often.",
            ),
        };
        BehaviorChange { description: description.to_owned(), advice: advice.to_owned(), affected }
    }
}
