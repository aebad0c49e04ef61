//! Formats in which data arrives.

use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue};
use sensors::protocol::SensorMessage;

use crate::{Target, two_parts};

/// YAML, and the Python literals that look like it.
pub const YAML: Target = Target {
    name: "yaml",
    run: |text| {
        drop(pycompat::literal::parse_printed(text));
        if let Ok(value) = pycompat::yaml::load(text) {
            drop(pycompat::yaml::dump(&value));
        }
    },
    seeds: &[
        "a: &x {b: [1, 0x1f, 1:30, yes, ~, 2001-12-14t21:59:43.10-05:00]}\nc:\n  <<: *x\n  d: !!float '1'\n",
        "--- # c\n- |+\n  text\n\n- >2-\n    folded\n- ? k\n  : \"\\u00e9\\n\"\n- 'it''s'\n...\n",
        "{'a': (1, -2.5e3, None, True), b'k': [{1, 2}, u'\\x41', r'\\n']}",
    ],
};

/// A content type, then the body of a request.
pub const BODY: Target = Target {
    name: "body",
    run: |input| {
        let (content_type, body) = two_parts(input);
        let Ok(content_type) = HeaderValue::from_str(content_type) else { return };
        let headers = HeaderMap::from_iter([(CONTENT_TYPE, content_type)]);
        // Replacement characters stand for bytes that aren't UTF-8.
        let body: Vec<u8> = body.split('\u{fffd}').map(str::as_bytes).collect::<Vec<_>>().join(&0xfc);
        drop(gateway::parse_body(&headers, &body));
    },
    seeds: &[
        "application/json\n{\"a\": [1, -2.5e3, \"\\u00e9\\\"\", null], \"b\": {}}",
        "application/json; charset=\"iso-8859-1\"\n\u{feff}{\"a\":\n\"\u{fffd}\"}",
        "application/x-www-form-urlencoded\na=1&a=%C3%A9+x&b=",
        "text/plain; charset=utf-16\ntext",
    ],
};

pub const SENSOR: Target = Target {
    name: "sensor",
    run: |line| drop(SensorMessage::parse(line.as_bytes())),
    seeds: &[
        r#"{"type": "ready", "heartbeat": true, "files": ["/a"]}"#,
        r#"{"type": "dispatch", "id": 1, "trigger": {"ref": "a.b"}, "payload": {"c": [1]}, "trace_context": {}}"#,
        r#"{"type": "log", "level": "INFO", "logger": "a", "message": "b"}"#,
    ],
};

pub const BUNDLE: Target = Target {
    name: "bundle",
    run: |text| {
        let bytes = text.as_bytes();
        if content::revisions::bundle::files(bytes).is_err() {
            return;
        }
        let Ok(outer) = tempfile::tempdir() else { return };
        let root = outer.path().join("pack");
        if std::fs::create_dir(&root).is_ok() {
            drop(content::revisions::bundle::read(bytes, &root));
            let entries = std::fs::read_dir(outer.path()).map_or(1, Iterator::count);
            assert_eq!(entries, 1, "something was written beside the pack");
        }
    },
    seeds: &[
        "SQPACK1\nd\x01\0\0\0\0\0\0\0\0\0\0\0al\x03\0\0\0\x04\0\0\0\0\0\0\0a/b../cx\x01\0\0\0\x02\0\0\0\0\0\0\0chi",
    ],
};
