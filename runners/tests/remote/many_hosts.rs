//! Many hosts at once: loopback addresses of a single sshd.

use std::time::Instant;

use model::Status;
use serde_json::json;
use test_support::sshd::Sshd;

/// Default number of hosts. `SQUALL_TEST_SSH_HOSTS` overrides it: use 200 and a release build to measure.
const HOSTS: usize = 30;

#[tokio::test(flavor = "multi_thread")]
async fn many_hosts() {
    let count = std::env::var("SQUALL_TEST_SSH_HOSTS").ok().and_then(|text| text.parse().ok()).unwrap_or(HOSTS);
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let bed = crate::remote::bed(&sshd, |_| {}).await;
    let hosts: Vec<String> = (1..=count).map(|n| format!("127.0.0.{n}:{}", sshd.port)).collect();
    let began = Instant::now();
    let (status, result) =
        bed.run("core.remote", json!({"hosts": hosts.join(","), "cmd": "echo $SSH_CONNECTION"})).await;
    eprintln!("{count} hosts over SSH: {:.2} s", began.elapsed().as_secs_f64());
    assert_eq!(status, Status::Succeeded, "{result}");
    assert_eq!(result.as_object().unwrap().len(), count);
    for n in 1..=count {
        let stdout = result[format!("127.0.0.{n}")]["stdout"].as_str().unwrap().to_owned();
        assert!(stdout.ends_with(&format!(" 127.0.0.{n} {}", sshd.port)), "{stdout}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_hosts_share_the_room_for_output() {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let limit = 100_000;
    let bed = crate::remote::bed(&sshd, |options| options.output_limit = limit).await;
    let hosts: Vec<String> = (1..=10).map(|n| format!("127.0.0.{n}:{}", sshd.port)).collect();
    let cmd = "head -c 90000 /dev/zero | tr '\\0' x";
    let (status, result) = bed.run("core.remote", json!({"hosts": hosts.join(","), "cmd": cmd})).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    let texts = result.as_object().unwrap().values().map(|host| host["stdout"].as_str().unwrap());
    let kept: Vec<usize> = texts.clone().map(|text| text.bytes().take_while(|byte| *byte == b'x').count()).collect();
    assert_eq!((kept.len(), kept.iter().sum::<usize>()), (10, limit));
    assert!(kept.iter().all(|kept| *kept >= limit / 20), "{kept:?}");
    let cut =
        "[truncated: the limit runners.max_output_size is 100000 bytes for all hosts together, 90000 were written]";
    assert!(texts.filter(|text| text.ends_with(cut)).count() >= 9);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_after_another_if_the_action_says_so() {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let bed = crate::remote::bed(&sshd, |_| {}).await;
    bed.add_action("core.restart", "remote-shell-cmd", "", json!({"parallel": {"default": false}})).await;
    let hosts: Vec<String> = (1..=4).map(|n| format!("127.0.0.{n}:{}", sshd.port)).collect();
    let file = sshd.at("order");
    let cmd = format!("echo begin >> {0}; sleep 0.2; echo end >> {0}", file.display());
    let (status, result) = bed.run("core.restart", json!({"hosts": hosts.join(","), "cmd": cmd})).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "begin\nend\n".repeat(4));
}

/// The runner type's own default is `false` and can't be overridden.
#[tokio::test(flavor = "multi_thread")]
async fn at_the_same_time_if_the_action_says_so() {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let bed = crate::remote::bed(&sshd, |_| {}).await;
    bed.add_action("core.together", "remote-shell-cmd", "", json!({"parallel": {"default": true}})).await;
    let hosts: Vec<String> = (1..=3).map(|n| format!("127.0.0.{n}:{}", sshd.port)).collect();
    let file = sshd.at("there");
    let wait = "for i in $(seq 300); do [ $(wc -l < $f) -ge 3 ] && exit 0; sleep 0.1; done; exit 1";
    let cmd = format!("f={}; echo >> $f; {wait}", file.display());
    let (status, result) = bed.run("core.together", json!({"hosts": hosts.join(","), "cmd": cmd})).await;
    assert_eq!(status, Status::Succeeded, "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_of_listed_hosts_are_labeled_and_masked() {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let bed = crate::remote::bed(&sshd, |_| {}).await;
    bed.add_action("core.show", "remote-shell-cmd", "", json!({"key": {"type": "string", "secret": true}})).await;
    let hosts = json!([1, 2].map(|n| format!("127.0.0.{n}:{}", sshd.port)));
    // Jinja passes a list as text.
    for hosts in [json!(hosts.to_string()), hosts] {
        let cmd = "printf be; echo gun; echo upper-half; echo lower-half; printf end >&2";
        let id =
            bed.request("core.show", json!({"hosts": hosts, "cmd": cmd, "key": "upper-half\nlower-half"})).await.id;
        assert_eq!(bed.completed(id).await.status, Status::Succeeded);
        let output = bed.output(id).await;
        for label in ["[127.0.0.1] ", "[127.0.0.2] "] {
            let lines: Vec<&str> = output.lines().filter_map(|line| line.strip_prefix(label)).collect();
            assert_eq!(lines, ["begun", "********", "end"], "{output}");
        }
    }
}
