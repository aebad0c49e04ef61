//! Scripts on a simulated host with the real PowerShell.

use serde_json::json;

use super::Lab;

#[tokio::test(flavor = "multi_thread")]
async fn scripts_do_what_their_authors_expect() {
    let installation = std::env::home_dir().unwrap().join(".cache/squall/powershell");
    if !installation.join("bin/pwsh").exists() {
        return reference::skip(reference::Missing::Program("pwsh"));
    }
    let lab = Lab::new(json!({"pwsh": installation})).await;
    let pack = lab.bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    lab.bed.add_pack("test", &pack).await;
    lab.bed.add_action("test.with", "winrm-ps-script", "run.ps1", json!({"V": {"required": false}})).await;
    lab.bed.add_action("test.without", "winrm-ps-script", "run.ps1", json!({})).await;
    let text = "it's \"$x\" `n \u{201c}é\u{2019}; @(1)\n#";
    for (script, value, code, stdout) in [
        ("param([switch]$V) \"<$V>\"", Some(json!(false)), 0, "<False>"),
        ("param([switch]$V) \"<$V>\"", Some(json!(true)), 0, "<True>"),
        ("param([switch]$V) \"<$V>\"", Some(json!(null)), 0, "<False>"),
        ("param([int]$V = 30) \"<$V>\"", Some(json!(null)), 0, "<30>"),
        ("\"<$args>\"", Some(json!(false)), 0, "<-V False>"),
        ("param($V) $V # no line break", Some(json!(text)), 0, text),
        ("param($V) 'is ' + (ConvertTo-Json -Compress $V)", Some(json!([[1, 2]])), 0, "is [[1,2]]"),
        ("<# Help #>\r\nusing namespace System.IO\r\nparam($V) [Path]::GetExtension($V)", Some(json!("a.b")), 0, ".b"),
        ("param($V) begin { $a = $V } end { $a }", Some(json!("x")), 0, "x"),
        ("Get-Item /nope", None, 1, ""),
        ("param($V) Get-Item $V", Some(json!("/nope")), 1, ""),
        ("param($V) Get-Item $V; 'on'", Some(json!("/nope")), 0, "on"),
        ("param($V) exit $V", Some(json!(7)), 7, ""),
    ] {
        // A long script is uploaded as a file.
        for lines in [0, 400] {
            std::fs::write(pack.join("actions/run.ps1"), "# comment\n".repeat(lines) + script).unwrap();
            let given = value.iter().filter(|value| !value.is_null()).map(|value| ("V", value.clone())).collect();
            let action = if value.is_some() { "test.with" } else { "test.without" };
            let (_, result) = lab.bed.run(action, lab.parameters(given)).await;
            let found = (result["return_code"].as_i64(), result["stdout"].as_str().map(str::trim_end));
            assert_eq!(found, (Some(code), Some(stdout)), "{script} after {lines} lines: {result}");
        }
    }
}
