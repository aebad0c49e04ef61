//! Icons and missing configuration of packs.

use reqwest::Method;
use serde_json::json;

use super::support::Server;

#[tokio::test(flavor = "multi_thread")]
async fn pack_setup_names_required_options_until_they_are_set() {
    let server = Server::start().await;
    let pack = server.dir.path().join("packs/acme");
    std::fs::create_dir_all(&pack).unwrap();
    let schema = "token: {type: string, required: true}\n\
                  region: {type: string, required: true, default: north}\n\
                  proxy: {type: string}\n";
    let manifest = "name: acme\nref: acme\ndescription: d\nversion: 1.0.0\nauthor: a\n";
    for (file, text) in [("pack.yaml", manifest), ("config.schema.yaml", schema), ("icon.png", "")] {
        std::fs::write(pack.join(file), text).unwrap();
    }
    assert_eq!(server.post("/v1/packs/register", json!({"packs": ["acme"]})).await.status, 200);
    let setups = server.get("/v1/packs/views/setup").await.json();
    assert_eq!(setups, json!([{"pack": "acme", "has_icon": true, "missing_config": ["token"]}]));

    assert_eq!(server.call(Method::PUT, "/v1/configs/acme", Some(json!({"token": "abc"}))).await.status, 200);
    assert_eq!(server.get("/v1/packs/views/setup").await.json()[0]["missing_config"], json!([]));
}
