//! The declarations of the actions in `packs/`, except the samples. They add to those of their runner types. An
//! end-to-end test compares them with the actions' parameters.

use super::Control::{
    Account, Address, AnsiblePath, AnsiblePattern, AnsibleVariables, Argument, Arguments, Code, Command, Environment,
    Hosts, NodeFiles, PrivateKey, Safeguard, Value,
};
use super::Effect::{Changes, Communicates, Computes};
use super::Program::{BuiltIn, Given, Python, Script, Workflow};
use super::Shell::Posix;
use super::{Effect, Parameters, Program};
use crate::execution::remote_work::{COPY_RUNNER, REBOOT_RUNNER};

pub(super) struct BundledAction {
    pub program: Program,
    pub effect: Effect,
    pub parameters: Parameters,
}

pub(super) fn find(reference: &str, runner_type: &str) -> Option<BundledAction> {
    let (program, effect, parameters): (_, _, Parameters) = match reference {
        "chatops.format_execution_result" => (BuiltIn, Computes, &[(Value, &["execution_id"])]),
        "chatops.match" => (Python, Computes, &[(Value, &["text"])]),
        "chatops.match_and_execute" => (Python, Changes, &[(Value, &["text", "source_channel", "user"])]),
        "chatops.post_message" => {
            (BuiltIn, Communicates, &[(Value, &["user", "whisper", "message", "channel", "context", "extra"])])
        }
        "chatops.post_result" => {
            (Workflow, Communicates, &[(Value, &["user", "whisper", "execution_id", "channel", "route", "context"])])
        }
        "chatops.run" => (Workflow, Changes, &[(Value, &["user", "whisper", "text", "channel"])]),
        "core.announcement" => (BuiltIn, Communicates, &[(Value, &["message"])]),
        "core.approve" | "core.ask" | "core.signal" | "core.wait" => (BuiltIn, Communicates, &[]),
        // Users may have older actions of their own with these two names, so the runner type must match too.
        "core.copy" if runner_type == COPY_RUNNER => (BuiltIn, Changes, &[]),
        "linux.reboot" if runner_type == REBOOT_RUNNER => (BuiltIn, Changes, &[]),
        "core.echo" | "core.error" => (Given, Computes, &[(Value, &["message"])]),
        "core.http" => (
            BuiltIn,
            Changes,
            &[
                (Value, &["auth", "body", "method", "params", "timeout"]),
                (Value, &["file_content", "file_content_type", "file_name", "file_path"]),
            ],
        ),
        "core.inject_trigger" => (Python, Changes, &[(Value, &["trigger", "trigger_name", "payload", "trace_tag"])]),
        "core.inventory" => (
            Python,
            Changes,
            &[
                (AnsiblePath, &["inventory"]),
                (AnsiblePattern, &["pattern"]),
                (Value, &["allow_empty", "include_settings"]),
            ],
        ),
        "core.local" | "core.local_sudo" | "core.remote" | "core.remote_sudo" => {
            (Given, Changes, &[(Command(Posix), &["cmd"])])
        }
        "core.noop" => (BuiltIn, Computes, &[]),
        "core.notify" => (BuiltIn, Communicates, &[(Value, &["route", "subject", "text", "files"])]),
        "core.pause" => (Python, Computes, &[(Value, &["max_pause", "random"])]),
        "core.playbook" => (
            Given,
            Changes,
            &[
                (AnsiblePath, &["playbook", "inventory", "cwd"]),
                (AnsiblePattern, &["limit"]),
                (Hosts, &["hosts"]),
                (AnsibleVariables, &["extra_vars", "secret_vars"]),
                (Safeguard, &["node_ssh_settings"]),
                (Value, &["addresses", "tags", "check", "diff", "private_key", "vault_password", "vault_passwords"]),
            ],
        ),
        "core.sendmail" => (
            Script,
            Communicates,
            &[
                (Code, &["sendmail_binary"]),
                (NodeFiles, &["attachments"]),
                (Value, &["from", "to", "subject", "send_empty_body", "content_type", "body", "files"]),
            ],
        ),
        "core.test_host" => (BuiltIn, Computes, &[(Value, &["name", "must_succeed"])]),
        "core.uuid" => (Python, Computes, &[(Value, &["uuid_type"])]),
        "core.winrm_cmd" | "core.winrm_ps_cmd" => (Given, Changes, &[]),
        "debug.print_ctx" => (Python, Computes, &[(Value, &["ctx"])]),
        "debug.python_version" | "debug.pythonpath" => (Python, Computes, &[]),
        "linux.check_loadavg" => (Script, Changes, &[(Value, &["period"])]),
        "linux.check_processes" => (Script, Changes, &[(Value, &["search", "criteria", "args"])]),
        "linux.cp" | "linux.mv" => {
            (Given, Changes, &[(Arguments, &["args", "source", "destination"]), (Value, &["recursive", "force"])])
        }
        "linux.diag_loadavg" => (Workflow, Changes, &[(Hosts, &["hostname"])]),
        "linux.dig" => (
            Python,
            Changes,
            &[
                (Argument, &["hostname", "querytype"]),
                (Address, &["nameserver"]),
                (Value, &["queryopts", "rand", "count"]),
            ],
        ),
        "linux.file_touch" => (Given, Changes, &[(Arguments, &["file"])]),
        "linux.lsof" | "linux.netstat" | "linux.vmstat" => (Given, Changes, &[(Arguments, &["args"])]),
        "linux.lsof_pids" | "linux.netstat_grep" => (Given, Changes, &[(Value, &["pids"])]),
        "linux.pkill" => (Given, Changes, &[(Arguments, &["process"])]),
        "linux.rm" => {
            (Given, Changes, &[(Arguments, &["args", "target"]), (Value, &["recursive", "force", "verbose"])])
        }
        "linux.rsync" => (
            Given,
            Changes,
            &[(Arguments, &["args", "source", "dest_server", "destination"]), (Value, &["connect_timeout"])],
        ),
        "linux.save_results" => (Python, Changes, &[(NodeFiles, &["path"]), (Value, &["results"])]),
        "linux.scp" => (
            Given,
            Changes,
            &[
                (Arguments, &["args", "source", "dest_server", "destination", "keyfile"]),
                (Value, &["recursive", "force", "verbose"]),
            ],
        ),
        "linux.service" => (Script, Changes, &[(Argument, &["act", "service"])]),
        "linux.traceroute" => (Script, Changes, &[(Argument, &["host"]), (Value, &["hops", "queries_to_hop"])]),
        "linux.wait_for_ssh" => (
            BuiltIn,
            Changes,
            &[
                (Hosts, &["hostname"]),
                (Address, &["port"]),
                (Account, &["username"]),
                (PrivateKey, &["keyfile"]),
                (Value, &["password", "ssh_timeout", "sleep_delay", "retries"]),
            ],
        ),
        "packs.delete" | "packs.uninstall" | "packs.unload" => {
            (BuiltIn, Changes, &[(Code, &["packs"]), (Value, &["abs_repo_base", "delete_env"])])
        }
        "packs.download" => (
            BuiltIn,
            Changes,
            &[(Code, &["packs", "dependency_list"]), (Safeguard, &["verifyssl", "force"]), (Value, &["abs_repo_base"])],
        ),
        "packs.get" => (Python, Computes, &[(Value, &["pack", "branch"])]),
        "packs.get_config" => (Python, Computes, &[]),
        "packs.get_pack_dependencies" | "packs.get_pack_warnings" | "packs.virtualenv_prerun" => {
            (BuiltIn, Computes, &[(Value, &["packs_status", "packs_list", "nested"])])
        }
        "packs.install" => (
            BuiltIn,
            Changes,
            &[
                (Code, &["packs", "python", "override_requirements", "exclude_requirements"]),
                (Environment, &["env"]),
                (Safeguard, &["force", "only_packs"]),
                (Value, &["register", "skip_dependencies", "keep_removed", "keep_disabled", "reset_python", "timeout"]),
            ],
        ),
        "packs.load" => (Python, Changes, &[(Value, &["register", "packs"])]),
        "packs.restart_component" => (Given, Computes, &[(Value, &["servicename"])]),
        "packs.search" | "packs.show" => (BuiltIn, Computes, &[(Value, &["query", "pack"])]),
        "packs.setup_virtualenv" | "packs.update_virtualenv" => {
            (BuiltIn, Changes, &[(Value, &["packs", "update", "no_download"])])
        }
        _ => return None,
    };
    Some(BundledAction { program, effect, parameters })
}
