//! Routes from the parameters and the ssh configuration. No test here connects to a host.

use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use runners::remote::options::SshOptions;
use runners::remote::ssh::{Destination, RegisteredHosts, Route, SshClient, Via, check_config};
use serde_json::{Value, json};
use test_support::sshd::output;
use test_support::{object, quick_or_full};

struct Files {
    directory: tempfile::TempDir,
    client: SshClient,
}

impl Files {
    fn new(config: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let options = SshOptions { config_file: Some(directory.path().join("config")), ..SshOptions::default() };
        let files = Self { directory, client: SshClient::new(options) };
        files.write("config", config);
        files
    }

    /// Writes a file, in which `DIR` stands for the directory.
    fn write(&self, name: &str, text: &str) {
        let (file, text) =
            (self.directory.path().join(name), text.replace("DIR", self.directory.path().to_str().unwrap()));
        std::fs::write(&file, text).unwrap();
        // OpenSSH rejects an included file that others can write to.
        std::fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
    }

    async fn plan(&self, mut parameters: Value) -> Vec<Destination> {
        parameters["password"] = json!("p");
        self.client.destinations(&object(parameters), &RegisteredHosts::default(), None, "e").await.unwrap()
    }

    /// Returns the route to one host, or its error.
    async fn route(&self, parameters: Value) -> String {
        self.plan(parameters).await.remove(0).route.map_or_else(|error| error.to_string(), |route| describe(&route))
    }
}

fn describe(route: &Route) -> String {
    let login = format!("{}@{}:{}", route.user, route.host, route.port);
    match &route.via {
        Via::Tcp(_) => login,
        Via::Command(line) => format!("{line} | {login}"),
        Via::JumpHost(hop) => format!("{} > {login}", describe(hop)),
    }
}

fn generate(random: &mut StdRng, more: &'static str) -> String {
    const BLOCKS: &str = "Host web|Host db # behind web|host=w* !web2|Host \"web2\" db|Host *|Host *.test|\
        Match host *.test|Match originalhost db,web2|Match user ann|Match !host web|Match final host *.test|Match all";
    const SETTINGS: &str = "Port 2222 # moved|port=23|HostName %h.test|HostName \"127.0.0.9\"|User ann|\tUSER = bob|\
        ProxyJump none|ProxyJump gate|ProxyCommand tunnel|ProxyCommand none|# Port 1";
    let blocks: Vec<_> = BLOCKS.split('|').collect();
    let settings: Vec<_> = SETTINGS.split('|').chain([more; 3]).collect();
    let line = |at| *if at % 3 == 0 { &blocks } else { &settings }.choose(random).unwrap();
    (0..15).map(line).collect::<Vec<_>>().join("\n")
}

/// One client sees all versions of the files, so an outdated cache would show.
#[tokio::test]
async fn generated_files_resolve_as_with_openssh() {
    let files = Files::new("");
    let mut random = StdRng::seed_from_u64(test_support::seed());
    let (file, local_user) = (files.directory.path().join("config"), output("id", &["-un"]));
    for round in 0..quick_or_full(12, 300) {
        match round % 3 {
            0 => files.write("config", &generate(&mut random, "Include DIR/*.conf")),
            other => files.write(&format!("{other}.conf"), &generate(&mut random, "")),
        }
        for Destination { key, route } in files.plan(json!({"hosts": "web,web2,db"})).await {
            let (route, printed) = (route.unwrap(), output("ssh", &["-G", "-F", file.to_str().unwrap(), &key]));
            let theirs = ["user ", "hostname ", "port ", "proxyjump ", "proxycommand "]
                .map(|keyword| printed.lines().find_map(|line| line.strip_prefix(keyword)).unwrap_or_default());
            let (jump, command) = match &route.via {
                Via::Tcp(_) => ("", ""),
                Via::JumpHost(hop) => (hop.name.as_str(), ""),
                Via::Command(line) => ("", line.as_str()),
            };
            let user = route.user.replace("stanley", &local_user);
            let text = std::fs::read_to_string(&file).unwrap();
            assert_eq!([&user, &route.host, &route.port.to_string(), jump, command], theirs, "{key} in\n{text}");
        }
    }
}

#[tokio::test]
async fn changes_apply_to_the_next_execution() {
    let files = Files::new("Host web\n Include DIR/*.conf\n");
    let web = async || files.route(json!({"hosts": "web"})).await;
    assert_eq!(web().await, "stanley@web:22");
    for port in [1, 2] {
        files.write("zürich.conf", &format!("Port {port}"));
        assert_eq!(web().await, format!("stanley@web:{port}"));
    }
    files.write("zürich.conf", "Match exec \"test -e DIR/moved\"\n Port 3");
    assert_eq!(web().await, "stanley@web:22");
    files.write("moved", "");
    assert_eq!(web().await, "stanley@web:3");
    // The node's own user is OpenSSH's default, but still counts if the file names it.
    let local_user = output("id", &["-un"]);
    files.write("config", &format!("Match final all\n User {local_user}"));
    assert_eq!(web().await, format!("{local_user}@web:22"));
}

#[tokio::test]
async fn folder_that_an_include_matches_is_skipped() {
    let files = Files::new("Include DIR/*.conf\n");
    std::fs::create_dir(files.directory.path().join("old.conf")).unwrap();
    files.write("web.conf", "Port 7");
    assert_eq!(files.route(json!({"hosts": "web"})).await, "stanley@web:7");
}

#[tokio::test]
async fn parameters_come_before_the_configuration() {
    let files = Files::new("Host b\n Port 99\n User bob\n HostName 10.0.0.2\nHost door\n User porter\n ProxyJump b");
    let planned = files.plan(json!({"hosts": "a:1, b, b, x@c, y@c, z@[::1]:2", "username": null, "port": null})).await;
    assert_eq!(planned.iter().map(|one| one.key.as_str()).collect::<Vec<_>>(), ["a", "b", "x@c", "y@c", "::1"]);
    for (given, route) in [
        (json!({"hosts": "a:1"}), "stanley@a:1"),
        (json!({"hosts": "b", "port": 22}), "bob@10.0.0.2:99"),
        (json!({"hosts": "ann@b", "username": "u"}), "ann@10.0.0.2:99"),
        (json!({"hosts": "b", "username": "CORP\\u"}), "CORP\\u@10.0.0.2:99"),
        (json!({"hosts": "b", "username": "u", "port": 7, "bastion_host": "gate"}), "u@gate:7 > u@10.0.0.2:7"),
        (json!({"hosts": "a", "bastion_host": "door"}), "bob@10.0.0.2:99 > porter@door:22 > stanley@a:22"),
    ] {
        assert_eq!(files.route(given).await, route);
    }
}

#[tokio::test]
async fn every_hop_has_its_own_login() {
    let second = "Host second\n User bob\n HostName 10.0.0.9\n Port 23\n";
    for (config, route) in [
        ("Host inner\n ProxyJump ann@gate:2200,second", "ann@gate:2200 > bob@10.0.0.9:23 > stanley@inner:7"),
        (" ProxyJump gate\nHost inner\n ProxyJump second", "stanley@gate:22 > bob@10.0.0.9:23 > stanley@inner:7"),
        (
            " ProxyCommand t %n %h %p %r\nHost *\n ProxyJump second",
            "t second 10.0.0.9 23 bob | bob@10.0.0.9:23 > stanley@inner:7",
        ),
        ("Host *\n ProxyJump gate", "stanley@gate:22 > stanley@inner:7"),
        ("Host *\n ProxyJump 127.0.0.2:5", "stanley@127.0.0.2:5 > stanley@inner:7"),
        ("Host *\n ProxyJump second,gate", "bob@10.0.0.9:23 > stanley@gate:22 > stanley@inner:7"),
        ("Host inner\n ProxyJump none\nHost *\n ProxyJump gate", "stanley@inner:7"),
    ] {
        assert_eq!(Files::new(&format!("{second}{config}")).route(json!({"hosts": "inner", "port": 7})).await, route);
    }
}

#[tokio::test]
async fn unknown_routes_are_refused() {
    for (config, reason) in [
        ("ProxyJmup gate", "config: line 1: Bad configuration option: proxyjmup"),
        ("BindAddress localhost", "a name in BindAddress, which isn't supported"),
        ("ProxyCommand tunnel\nProxyUseFdpass yes", "ProxyUseFdpass, which isn't supported"),
    ] {
        let files = Files::new(config);
        let checked = check_config(&files.directory.path().join("config")).await.unwrap_err().to_string();
        let planned = files.route(json!({"hosts": "a"})).await;
        assert!(planned.contains(reason) && checked.contains(reason), "{planned}\n{checked}");
    }
    let error = Files::new("Host a\n ProxyJump b\nHost b\n ProxyJump a").route(json!({"hosts": "a"})).await;
    assert!(error.contains("form a loop"), "{error}");
}

#[tokio::test]
async fn names_never_reach_a_shell_with_special_characters() {
    for config in ["ProxyCommand tunnel %r %h", "Match exec \"true %r %h\"\n Port 1"] {
        let files = Files::new(config);
        for name in ["a;true", "$(true)", "`true`", "a'b", "$HOME", "a*", "~", "../a", "-v@a"] {
            for given in [json!({"hosts": name}), json!({"hosts": "a", "username": name})] {
                assert!(files.plan(given.clone()).await[0].route.is_err(), "{given} with {config}");
            }
        }
        assert!(files.plan(json!({"hosts": "ann@corp@i-0a_b.test"})).await[0].route.is_ok());
    }
}

#[tokio::test]
async fn invalid_remote_parameters_are_named() {
    for (parameters, text) in [
        (json!({"hosts": " , "}), "No hosts specified to run action for action e."),
        (json!({"hosts": "a as b, b"}), "Two different hosts are named \"b\""),
        (json!({"hosts": "a", "passphrase": "x"}), "passphrase should accompany private key material"),
        (json!({"hosts": "a", "private_key": "-----BEGIN RSA PRIVATE KEY-----\nx"}), "Invalid or unsupported key type"),
        (json!({"hosts": "a", "password": "p", "port": 70000}), "Invalid port 70000"),
        (json!({"hosts": "a", "private_key": "/dev/zero"}), "Private key file /dev/zero: it is not a regular file"),
    ] {
        let failed = SshClient::new(SshOptions::default())
            .destinations(&object(parameters), &RegisteredHosts::default(), None, "e")
            .await
            .unwrap_err();
        assert_eq!(failed.0, text);
    }
}
