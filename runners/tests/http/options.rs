//! Tests of every option of `http-request`.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use model::Status;
use serde_json::{Value, json};

use crate::common::Bed;
use crate::http::server::{proxy, serve, serve_tls};

pub async fn bed() -> Bed {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let bed = Bed::new().await;
    let parameters = json!({
        "method": {"type": "string"}, "params": {}, "auth": {},
        "body": {"type": "string", "anyOf": [{"type": "string"}, {"type": "object"}, {"type": "array"}]},
        "timeout": {"type": "number", "default": 60}, "file_name": {"type": "string"},
        "file_content": {"type": "string"}, "file_content_type": {"type": "string"},
    });
    bed.add_action("core.http", "http-request", "", parameters).await;
    bed
}

/// Returns the head, in lower case, and the body of the request, which the server echoes.
async fn echoed(bed: &Bed, parameters: Value) -> (String, String) {
    let (status, result) = bed.run("core.http", parameters).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    let (head, body) = result["body"].as_str().unwrap().split_once("\r\n\r\n").unwrap();
    (head.to_ascii_lowercase(), body.to_owned())
}

async fn error(bed: &Bed, parameters: Value) -> String {
    let (status, result) = bed.run("core.http", parameters).await;
    assert_eq!(status, Status::Failed, "{result}");
    result["error"].as_str().unwrap_or_else(|| panic!("{result}")).to_owned()
}

#[tokio::test]
async fn methods() {
    let (bed, server) = (bed().await, serve());
    let url = format!("http://{server}/echo");
    for method in ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PURGE"] {
        let (head, _) = echoed(&bed, json!({"url": url, "method": method})).await;
        assert!(head.starts_with(&format!("{} /echo ", method.to_ascii_lowercase())), "{head}");
        // Some servers require the header for an empty body.
        assert_eq!(head.contains("\r\ncontent-length: 0"), method != "GET", "{head}");
    }
    let (status, result) = bed.run("core.http", json!({"url": url, "method": "HEAD"})).await;
    assert_eq!((status, &result["status_code"], &result["body"]), (Status::Succeeded, &json!(200), &json!("")));
    assert!(error(&bed, json!({"url": url, "method": "A B"})).await.contains("invalid method"));
    assert!(error(&bed, json!({"url": "no url"})).await.contains("Invalid URL"));
}

#[tokio::test]
async fn headers_and_cookies() {
    let (bed, server) = (bed().await, serve());
    let headers =
        json!({"X-Number": 5, "X-Null": null, "Host": "other.example", "User-Agent": "mine", "Content-Length": "99"});
    let given = json!({
        "url": format!("http://{server}/echo"), "headers": headers, "cookies": {"b": "2", "a": "1"}, "body": "é",
    });
    let (head, body) = echoed(&bed, given).await;
    for line in
        ["x-number: 5", "host: other.example", "user-agent: st2/v3.9.0", "cookie: a=1; b=2", "content-length: 2"]
    {
        assert!(head.lines().any(|one| one == line), "{line}: {head}");
    }
    assert_eq!(body, "é");
    assert!(!head.contains("x-null"), "{head}");
    let bad = json!({"url": format!("http://{server}/echo"), "headers": {"a b": "c"}});
    assert!(error(&bed, bad).await.contains("invalid header"));
}

#[tokio::test]
async fn params_and_bodies() {
    let (bed, server) = (bed().await, serve());
    let url = format!("http://{server}/echo");
    let query = async |params: Value| {
        let (head, _) = echoed(&bed, json!({"url": url, "params": params})).await;
        head.split(' ').nth(1).unwrap().to_owned()
    };
    assert_eq!(query(json!({"a": ["1", null, 2], "b": "x&y", "c": null})).await, "/echo?a=1&a=2&b=x%26y");
    assert_eq!(query(json!("q=berlin,de")).await, "/echo?q=berlin,de");
    let body = async |kind: &str, body: &str| {
        let headers = json!({"Content-Type": kind});
        echoed(&bed, json!({"url": url, "headers": headers, "body": body})).await.1
    };
    assert_eq!(body("application/json", "{ \"a\" : [1, 2] }").await, "{\"a\":[1,2]}");
    assert_eq!(body("application/json; charset=utf-8", "{ }").await, "{ }");
    assert_eq!(body("application/x-www-form-urlencoded", "a=1&b=2").await, "a=1&b=2");
    let (head, sent) = echoed(&bed, json!({"url": url, "body": {"a": [1, null]}})).await;
    assert!(head.contains("content-type: application/json") && sent == r#"{"a":[1,null]}"#, "{head}{sent}");
    let as_form =
        json!({"url": url, "headers": {"Content-Type": "application/x-www-form-urlencoded"}, "body": {"a": 1}});
    assert_eq!(echoed(&bed, as_form).await.1, "a=1");
    assert_eq!(echoed(&bed, json!({"url": url, "body": "{{ none | use_none }}"})).await.1, "");
    let broken = json!({"url": url, "headers": {"Content-Type": "application/json"}, "body": "{"});
    assert!(error(&bed, broken).await.contains("Failed to parse the body as JSON"));
}

#[tokio::test]
async fn files() {
    let (bed, server) = (bed().await, serve());
    let given = json!({
        "url": format!("http://{server}/echo"), "file_name": "notes.txt", "file_content": "line é\n",
        "file_content_type": "text/x-notes", "body": "not sent",
    });
    let (head, body) = echoed(&bed, given).await;
    assert!(head.starts_with("post /echo "), "{head}");
    let boundary = head.lines().find_map(|line| line.strip_prefix("content-type: multipart/form-data; boundary="));
    assert_eq!(
        body,
        format!(
            "--{0}\r\nContent-Disposition: form-data; name=\"notes.txt\"; filename=\"notes.txt\"\r\n\
             Content-Type: text/x-notes\r\n\r\nline é\n\r\n--{0}--\r\n",
            boundary.unwrap()
        )
    );
}

#[tokio::test]
async fn logins() {
    let (bed, server) = (bed().await, serve());
    let url = format!("http://{server}/echo");
    for (given, wanted) in [
        (json!({"username": "ana", "password": "p:w"}), Some("authorization: basic yw5hona6dw==")),
        (json!({"username": "ana"}), Some("authorization: basic yw5hog==")),
        (json!({"username": "", "password": "p"}), Some("authorization: basic ona=")),
        (json!({"auth": ["ana", "p"]}), Some("authorization: basic yw5hona=")),
        (json!({"auth": ["bob", "x"], "username": "ana", "password": "p"}), Some("authorization: basic yw5hona=")),
        (json!({}), None),
    ] {
        let mut parameters = json!({"url": url});
        parameters.as_object_mut().unwrap().extend(given.as_object().unwrap().clone());
        let (head, _) = echoed(&bed, parameters).await;
        assert_eq!(head.lines().find(|line| line.starts_with("authorization")), wanted);
    }
    assert!(error(&bed, json!({"url": url, "auth": "ana"})).await.contains("auth must be"));
}

#[tokio::test]
async fn redirects_end_and_stay_where_they_may() {
    let (bed, server, other) = (bed().await, serve(), serve());
    let away = format!("http://{server}/elsewhere?http://localhost:{}/echo", other.port());
    let go = json!({"url": away, "allow_redirects": true, "username": "ana", "password": "p"});
    let (head, _) = echoed(&bed, go.clone()).await;
    // The credentials are only for the first host.
    assert!(!head.contains("authorization"), "{head}");
    for (list, word) in [("url_hosts_blacklist", "is blacklisted"), ("url_hosts_whitelist", "is not whitelisted")] {
        let mut given = go.clone();
        given[list] = if list == "url_hosts_blacklist" { json!(["localhost"]) } else { json!(["127.0.0.1"]) };
        let text = error(&bed, given).await;
        assert!(text.contains(word), "{text}");
    }
    let text = error(&bed, json!({"url": format!("http://{server}/loop"), "allow_redirects": true})).await;
    assert!(text.contains("Exceeded 30 redirects"), "{text}");
    let (status, result) = bed.run("core.http", json!({"url": away})).await;
    assert_eq!((status, &result["status_code"]), (Status::Failed, &json!(302)));
}

#[tokio::test]
async fn lists_of_hosts() {
    let (bed, server) = (bed().await, serve());
    let url = format!("http://{server}/echo");
    for (given, wanted) in [
        (json!({"url_hosts_blacklist": ["127.0.0.1"]}), Some(format!("URL \"{url}\" is blacklisted"))),
        (json!({"url_hosts_blacklist": ["127.0.0.2"]}), None),
        (json!({"url_hosts_whitelist": ["localhost"]}), Some(format!("URL \"{url}\" is not whitelisted"))),
        (json!({"url_hosts_whitelist": ["localhost", "127.0.0.1"]}), None),
        (
            json!({"url_hosts_whitelist": ["a"], "url_hosts_blacklist": ["b"]}),
            Some(
                "\"url_hosts_blacklist\" and \"url_hosts_whitelist\" parameters are mutually exclusive. Only one \
                 should be provided."
                    .to_owned(),
            ),
        ),
    ] {
        let mut parameters = json!({"url": url});
        parameters.as_object_mut().unwrap().extend(given.as_object().unwrap().clone());
        match wanted {
            Some(text) => assert_eq!(error(&bed, parameters).await, text),
            None => assert!(echoed(&bed, parameters).await.0.starts_with("get ")),
        }
    }
}

#[tokio::test]
async fn certificates() {
    let (bed, server) = (bed().await, serve_tls());
    let url = format!("https://{server}/json");
    let text = error(&bed, json!({"url": url})).await;
    assert!(text.to_ascii_lowercase().contains("certificate"), "{text}");
    let (status, result) = bed.run("core.http", json!({"url": url, "verify_ssl_cert": false})).await;
    assert_eq!((status, &result["body"]), (Status::Succeeded, &json!({"a": [1, 2]})), "{result}");
    // The unverified connection doesn't affect the next one.
    error(&bed, json!({"url": url})).await;
}

/// Ends the program when it is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// OpenSSL offers what Windows Server 2012 R2 has for a certificate with an RSA key: TLS 1.2 without ECDHE and AES-GCM.
#[tokio::test]
async fn refused_handshake_names_what_the_host_must_offer() {
    let files = tempfile::tempdir().unwrap();
    let (key, certificate) = (files.path().join("key"), files.path().join("certificate"));
    let request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=127.0.0.1", "-keyout"];
    let made = Command::new("openssl").args(request).arg(&key).arg("-out").arg(&certificate).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let mut command = Command::new("openssl");
    command.args(["s_server", "-www", "-accept", "127.0.0.1:0", "-tls1_2", "-cipher", "AES256-GCM-SHA384", "-key"]);
    command.arg(&key).arg("-cert").arg(&certificate);
    let mut host = Running(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
    let mut lines = BufReader::new(host.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    let address = lines.find_map(|line| line.strip_prefix("ACCEPT ").map(str::to_owned)).unwrap();
    let text = error(&bed().await, json!({"url": format!("https://{address}/")})).await;
    assert!(text.contains("must offer TLS 1.3, or TLS 1.2 with ECDHE"), "{text}");
}

#[tokio::test]
async fn proxies() {
    let (bed, server) = (bed().await, serve_tls());
    let (address, heads) = proxy();
    let through = format!("http://ana:secret@{address}");
    let plain = json!({"url": "http://nowhere.example/x?y", "http_proxy": through});
    let (status, result) = bed.run("core.http", plain).await;
    assert_eq!((status, &result["body"]), (Status::Succeeded, &json!("proxied")), "{result}");
    let head = heads.recv().unwrap();
    assert!(head.starts_with("GET http://nowhere.example/x?y HTTP/1.1\r\n"), "{head}");
    assert!(head.to_ascii_lowercase().contains("proxy-authorization: basic yw5honnly3jlda=="), "{head}");
    let tunnel = json!({"url": format!("https://{server}/json"), "https_proxy": through, "verify_ssl_cert": false});
    let (status, result) = bed.run("core.http", tunnel).await;
    assert_eq!((status, &result["parsed"]), (Status::Succeeded, &json!(true)), "{result}");
    assert!(heads.recv().unwrap().starts_with(&format!("CONNECT {server} HTTP/1.1\r\n")));
    let dead = json!({"url": "http://nowhere.example/", "http_proxy": "http://ana:secret@127.0.0.1:1"});
    let text = error(&bed, dead).await;
    assert!(!text.contains("secret"), "{text}");
}

/// The rules are those of Python's `requests`.
#[tokio::test]
async fn redirects_are_followed_as_packs_expect() {
    let (bed, server) = (bed().await, serve());
    let here = |path: &str| format!("http://{server}{path}");
    for method in ["PUT", "DELETE", "POST"] {
        let headers = json!({"Content-Type": "text/plain"});
        let given = json!({
            "url": here("/elsewhere?/echo"), "method": method, "body": "b", "headers": headers,
            "params": {"token": "hidden"}, "allow_redirects": true,
        });
        let (head, body) = echoed(&bed, given).await;
        assert!(head.starts_with("get /echo"), "{head}");
        assert!(!head.contains("referer") && !head.contains("content-type") && body.is_empty(), "{head}");
    }
    let login = json!({"url": here("/login"), "allow_redirects": true, "cookies": {"own": "1"}});
    let (head, _) = echoed(&bed, login).await;
    assert!(head.lines().any(|line| line == "cookie: id=5; own=1"), "{head}");
}

#[tokio::test]
async fn answers_are_read_as_they_are_meant() {
    let (bed, server) = (bed().await, serve());
    for path in ["/gzip", "/deflate"] {
        for headers in [json!({}), json!({"Accept-Encoding": "gzip, deflate, br"})] {
            let given = json!({"url": format!("http://{server}{path}"), "headers": headers});
            let (status, result) = bed.run("core.http", given).await;
            assert_eq!((status, &result["body"]), (Status::Succeeded, &json!({"a": 1})), "{path}: {result}");
        }
    }
    let (_, result) = bed.run("core.http", json!({"url": format!("http://{server}/czech")})).await;
    assert_eq!((&result["body"], &result["headers"]["X-RateLimit-Remaining"]), (&json!("Žluť"), &json!("5")));
    // A slow response may take longer than the timeout, which applies to each part of it.
    let slow = json!({"url": format!("http://{server}/drip"), "timeout": 3});
    let (status, result) = bed.run("core.http", slow).await;
    assert_eq!((status, &result["body"]), (Status::Succeeded, &json!("xxxxxxxxxxxx")), "{result}");
}

#[tokio::test]
async fn bodies_that_are_objects() {
    let (bed, server) = (bed().await, serve());
    bed.add_action("core.form", "http-request", "", json!({"body": {"type": "object"}})).await;
    let run = async |headers: Value| {
        let body = json!({"a": "x y", "b": [1, 2], "c": null, "d": "é"});
        let given = json!({"url": format!("http://{server}/echo"), "headers": headers, "body": body});
        let (_, result) = bed.run("core.form", given).await;
        let text = result["body"].as_str().unwrap().to_owned();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        (head.to_ascii_lowercase(), body.to_owned())
    };
    let (head, body) = run(json!({})).await;
    assert!(head.contains("content-type: application/x-www-form-urlencoded"), "{head}");
    assert_eq!(body, "a=x+y&b=1&b=2&d=%C3%A9");
    let (_, body) = run(json!({"Content-Type": "application/json"})).await;
    assert_eq!(body, "{\"a\":\"x y\",\"b\":[1,2],\"c\":null,\"d\":\"é\"}");
}
