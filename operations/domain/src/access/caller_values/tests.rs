use std::process::Command;

use model::OwnedPrincipal;
use model::origin::{Composition, Signs};
use proptest::prelude::*;
use pycompat::shell::quote;
use serde_json::json;

use super::*;

const POSIX: Control = Control::Command(Shell::Posix);

fn ana(form: Form) -> Marks {
    Marks::whole(Chooser::Restricted(OwnedPrincipal::parse("ana")), form)
}

/// Puts a caller's text in place of `RAW` or `QUOTED` in an author's text.
fn insert(template: &str, text: &str) -> (String, Marks) {
    let (word, text) = if template.contains("RAW") { ("RAW", text.to_owned()) } else { ("QUOTED", quote(text)) };
    let parts = Vec::from_iter(template.split(word).map(Value::from));
    let composed = Composition::joined(&parts, &Marks::default(), &text, &ana(Form::Passed));
    let command = composed.text().to_owned();
    let marks = composed.into_marks(&command).unwrap();
    (command, marks)
}

fn misuse(control: Control, template: &str, text: &str) -> Option<Misuse> {
    let (command, marks) = insert(template, text);
    super::misuse(control, &command.into(), &marks)
}

#[test]
fn only_the_callers_own_syntax_counts() {
    let [code, option, file] = [Misuse::Code, Misuse::Option, Misuse::File].map(Some);
    for (control, template, text, expected) in [
        (Control::ShellDirectory, "RAW", "/tmp; id", code),
        (Control::ShellDirectory, "RAW", "$ST2_ACTION_AUTH_TOKEN", code),
        (Control::ShellDirectory, "RAW", "/tmp #", code),
        (Control::ShellDirectory, "RAW", "~/app", None),
        (Control::ShellDirectory, "RAW", "'/srv/Müller & Söhne'", None),
        (Control::ShellDirectory, "$HOME/RAW", "shop/current", None),
        (Control::ShellDirectory, "$HOME/RAW", "`id`", code),
        (Control::Argument, "RAW", "--site=prod", option),
        (Control::Argument, "RAW.txt", "-o", option),
        (Control::Argument, "--site=RAW", "eu/west", None),
        (Control::Argument, "RAW", "-5.5", None),
        (Control::Argument, "RAW", "- first item", None),
        (Control::Argument, "RAW", "-----BEGIN CERTIFICATE-----", None),
        (Control::Arguments, "RAW", "a '-'e sh", option),
        (Control::Arguments, "RAW", "{-e,sh}", option),
        (Control::Arguments, "-v RAW", "/var/log/*.gz a-b", None),
        (Control::AnsiblePattern, "RAW", "web1,@/etc/shadow", file),
        (Control::AnsiblePattern, "web:RAW", "@key", file),
        (Control::AnsiblePattern, "@retry/RAW", "web", None),
        (Control::AnsiblePattern, "RAW", "web:&prod:!web3", None),
        (Control::AnsiblePath, "plays/RAW.yml", "../../../tmp/x", file),
        (Control::AnsiblePath, "RAW", "/etc/shadow", file),
        (Control::AnsiblePath, "/etc/ansible/RAW", "eu/prod", None),
        (Control::AnsiblePath, "RAW,", "{{ lookup('pipe', 'id') }}", Some(Misuse::Ansible)),
        (Control::NodeFiles, "/var/reports/RAW", "a,/etc/shadow", file),
        (Control::NodeFiles, "/var/reports/RAW.pdf", "2027/01", None),
        (Control::PrivateKey, "RAW", "/root/.ssh/id_rsa", file),
        (Control::PrivateKey, "RAW", "-----BEGIN OPENSSH PRIVATE KEY-----", None),
        (POSIX, "RAW", "ls | wc", None),
        (POSIX, "systemctl restart RAW", "a; id", code),
        (POSIX, "systemctl restart RAW", "getty@tty1", None),
        (POSIX, "echo \"RAW\"", "it's 5 > 4; (really)", None),
        (POSIX, "echo \"QUOTED\"", "$(id)", code),
        (POSIX, "rm '/dir/RAW'", "O'Brien and D'Arcy", code),
        (POSIX, "rm QUOTED", "-rf", option),
        (POSIX, "rm -- QUOTED", "-rf", None),
        (POSIX, "date -d QUOTED", "-1day", None),
        (POSIX, "rm RAW", "{a,-rf}", option),
        (POSIX, "ls RAW", "a,-b", None),
        (POSIX, "NAME=RAW; run", "a id", code),
        (POSIX, "A=b make NAME=RAW", "a b", None),
        (POSIX, "NAME=QUOTED run", "a id", None),
        (POSIX, "echo `cat QUOTED`", "`id`", code),
        (POSIX, "echo $(( QUOTED ))", "a[$(id)]", code),
        (POSIX, "[[ QUOTED -gt 1 ]]", "a[$(id)]", code),
        (POSIX, "[[ -e a ]] && echo QUOTED", "a[$(id)]", None),
        (POSIX, "echo 'RAW'", r"it'\''s", None),
        (POSIX, "echo RAW", "5$", None),
        (POSIX, r"echo $'a\'b' QUOTED", "a b;", None),
        (POSIX, "echo $'RAW'", r"a\x2d", code),
        (POSIX, "cat <<END\nRAW\nid\nEND", "END", code),
        (POSIX, "ls | cut -d QUOTED -f1", "|", None),
        (POSIX, "cat <<'END'\nRAW\nEND", "it's $5;\n-x", None),
        (POSIX, "cat <<'END'\nRAW\nEND", "END\nid", code),
        (Control::Command(Shell::PowerShell), "dir \"RAW\"", "C:\\Program Files (x86)\\", None),
        (Control::Command(Shell::PowerShell), "dir 'RAW'", "a’; whoami; ’", code),
        (Control::Command(Shell::Cmd), "dir 'RAW'", "a & whoami", code),
    ] {
        assert_eq!(misuse(control, template, text), expected, "{control:?}: {text} in {template}");
    }
}

#[test]
fn caller_sets_no_setting_of_ansible_except_a_login() {
    for (given, expected) in [
        (json!({"ansible_python_interpreter": "id"}), Some(Misuse::Ansible)),
        (json!({"ansible_become_password": "$x", "version": "{{ 1 }}"}), None),
    ] {
        let mut all = given.clone();
        all["ansible_port"] = 22.into();
        let marks = given.as_object().unwrap().keys().map(|name| ana(Form::Passed).entry(name)).collect();
        assert_eq!(super::misuse(Control::AnsibleVariables, &all, &marks), expected, "{given}");
    }
}

#[test]
fn computed_text_is_refused_only_for_signs_that_a_caller_may_have_added() {
    let command = json!("ls -l a | wc");
    for (signs, expected) in
        [(Signs::of_text("/;"), None), (Signs::of_text("-"), Some(Misuse::Option)), (Signs::ALL, Some(Misuse::Code))]
    {
        assert_eq!(super::misuse(POSIX, &command, &ana(Form::Computed(signs))), expected);
    }
}

fn awkward_text() -> impl Strategy<Value = String> {
    let pieces = [
        "'", "\"", "\\", ";", "\n", " ", "#", "$", "(", ")", "`", "é", "END", " ran", "$(ran)", "`ran`", ";ran;",
        "\nran\n",
    ];
    prop::collection::vec(prop::sample::select(pieces.to_vec()), 1..6).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(94), ..ProptestConfig::default() })]

    #[test]
    fn accepted_text_runs_nothing_in_bash(text in awkward_text()) {
        for template in [": RAW x", ": 'RAW'", ": \"RAW\"", ": \"QUOTED\"", ": \"$(: RAW)\"", ": <<END\nRAW\nEND", ": # it's RAW", ": `: QUOTED`", "A=RAW"] {
            if misuse(POSIX, template, &text).is_none() {
                let script = format!("exec 3>&1; ran() {{ echo ran >&3; }}\n{}", insert(template, &text).0);
                let output = Command::new("bash").args(["-c", &script]).output().unwrap();
                prop_assert!(output.stdout.is_empty(), "{script}");
            }
        }
    }

    #[test]
    fn quoted_text_is_accepted(text in awkward_text()) {
        for template in ["echo QUOTED | wc; id", "# it's\necho \"$(cat QUOTED)\" QUOTED"] {
            prop_assert_eq!(misuse(POSIX, template, &text), None, "{}", insert(template, &text).0);
        }
    }
}
