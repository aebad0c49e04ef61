//! Starts gateways, and sends requests to them.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use auth::{AuthBackend, HtpasswdBackend};
use bus::LocalBus;
use domain::access::action_token::ActionTokens;
use domain::secrets::crypto::Crypto;
use domain::{Parts, Services, Settings};
use gateway::{
    Access, AuthMode, AuthOptions, Dependency, Gateway, GatewayOptions, Limits, Mount, Readiness, SameSite, Socket,
    TrustedProxies,
};
use model::{Action, Id, Resource, RunnerType, Timestamp, Token, User};
use reqwest::{Client, Method, Response};
use serde_json::{Value, json};
use store::sqlite::SqliteStore;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub const PASSWORD: &str = "Ch@ngeMe";

/// Returns standalone mode with StackStorm's defaults.
pub fn standalone(backend: Arc<dyn AuthBackend>) -> AuthOptions {
    AuthOptions {
        enabled: true,
        mode: AuthMode::Standalone(backend),
        front_ends: TrustedProxies::default(),
        token_ttl: Duration::from_secs(86_400),
        service_token_ttl: Duration::from_secs(86_400),
        session_max_age: Duration::from_secs(7 * 86_400),
        cookie_secure: true,
        cookie_same_site: SameSite::Lax,
        access: Access::off(),
        sync_groups: false,
        sso: None,
        reserved_names: Vec::new(),
    }
}

/// Readiness that depends on the store and the bus only.
#[derive(Debug)]
pub struct PortsReady(pub Arc<Services>);

#[async_trait]
impl Readiness for PortsReady {
    async fn check(&self) -> Vec<Dependency> {
        let dependency = |name: &str, state: Result<(), String>| Dependency {
            name: name.to_owned(),
            ready: state.is_ok(),
            detail: state.err().unwrap_or_else(|| "ok".to_owned()),
            warning: None,
        };
        let store = self.0.store.health_check().await.map_err(|error| error.to_string());
        let bus = self.0.bus.health_check().await.map_err(|error| error.to_string());
        vec![dependency("store", store), dependency("bus", bus)]
    }
}

/// A running gateway; stops when dropped.
pub struct Server {
    pub services: Arc<Services>,
    pub bus: LocalBus,
    pub store: Arc<SqliteStore>,
    pub action_tokens: ActionTokens,
    pub auth: String,
    pub api: String,
    pub stream: String,
    pub combined: String,
    /// A valid token of `st2admin`.
    pub token: String,
    pub client: Client,
    pub dir: tempfile::TempDir,
    cancel: CancellationToken,
    task: Option<JoinHandle<()>>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}

pub struct Answer {
    pub status: u16,
    pub headers: reqwest::header::HeaderMap,
    pub text: String,
}

impl Answer {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("not JSON: {}", self.text))
    }

    pub fn fault(&self) -> String {
        self.json()["faultstring"].as_str().unwrap_or_else(|| panic!("no fault: {}", self.text)).to_owned()
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }
}

pub async fn answer(response: Response) -> Answer {
    let (status, headers) = (response.status().as_u16(), response.headers().clone());
    let bytes = response.bytes().await.unwrap();
    Answer { status, headers, text: String::from_utf8_lossy(&bytes).into_owned() }
}

/// Sends the head of a request, and returns when the server asks for the body: it has checked everything else by then.
pub async fn begin(base: &str, line: &str, token: &str) -> TcpStream {
    const INVITATION: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";
    let mut stream = TcpStream::connect(base.strip_prefix("http://").unwrap()).await.unwrap();
    let more = "Content-Length: 2\r\nExpect: 100-continue";
    let head = format!("{line} HTTP/1.1\r\nHost: x\r\nX-Auth-Token: {token}\r\n{more}\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut got = [0; INVITATION.len()];
    stream.read_exact(&mut got).await.unwrap();
    assert_eq!(got, INVITATION);
    stream
}

/// Sends an empty object as the body, and returns the response's status.
pub async fn go_on(mut stream: TcpStream) -> u16 {
    stream.write_all(b"{}").await.unwrap();
    let mut got = [0; 12];
    stream.read_exact(&mut got).await.unwrap();
    std::str::from_utf8(&got[9..]).unwrap().parse().unwrap()
}

impl Server {
    pub async fn start() -> Self {
        Self::start_with(|_| {}).await
    }

    pub async fn start_with(adjust: impl FnOnce(&mut Limits)) -> Self {
        Self::start_options(|options| adjust(&mut options.limits)).await
    }

    pub async fn start_options(adjust: impl FnOnce(&mut GatewayOptions)) -> Self {
        Self::start_settings(Settings::default(), adjust).await
    }

    pub async fn start_settings(settings: Settings, adjust: impl FnOnce(&mut GatewayOptions)) -> Self {
        Self::start_custom(settings, |_| Access::off(), Services::new, adjust).await
    }

    pub async fn start_services(create_services: impl FnOnce(Parts) -> Arc<Services>) -> Self {
        Self::start_custom(Settings::default(), |_| Access::off(), create_services, |_| {}).await
    }

    pub async fn start_custom(
        settings: Settings,
        create_access: impl FnOnce(Arc<SqliteStore>) -> Access,
        create_services: impl FnOnce(Parts) -> Arc<Services>,
        adjust: impl FnOnce(&mut GatewayOptions),
    ) -> Self {
        // An earlier test in this process may have installed it.
        drop(rustls::crypto::aws_lc_rs::default_provider().install_default());
        let dir = tempfile::tempdir().unwrap();
        let bus = LocalBus::default();
        let packs = dir.path().join("packs");
        std::fs::create_dir(&packs).unwrap();
        let shipped = dir.path().join("shipped");
        let settings = Settings {
            base_path: dir.path().to_owned(),
            pack_dirs: vec![packs, shipped.clone()],
            shipped_packs: Some(shipped),
            index_urls: vec![format!("file://{}", dir.path().join("index.json").display())],
            ..settings
        };
        let crypto = Crypto::from_key_file(&Crypto::generate_key_file()).unwrap();
        let store = Arc::new(SqliteStore::temporary().await.unwrap());
        let access = create_access(store.clone());
        let parts = Parts::single_node(store.clone(), settings, access.for_domain());
        let services = create_services(Parts { bus: Arc::new(bus.clone()), crypto: Some(crypto), ..parts });
        let htpasswd = dir.path().join("htpasswd");
        std::fs::write(&htpasswd, HtpasswdBackend::line("st2admin", PASSWORD).unwrap()).unwrap();
        let limits = Limits { heartbeat: Duration::from_millis(300), ..Limits::default() };
        let action_tokens = ActionTokens::new([7; 32]);
        let mut options = GatewayOptions {
            services: services.clone(),
            auth: standalone(Arc::new(HtpasswdBackend::new(htpasswd))),
            action_tokens: action_tokens.clone(),
            allow_origin: vec!["*".to_owned()],
            allow_host: Vec::new(),
            api_url: None,
            readiness: Arc::new(PortsReady(services.clone())),
            metrics: None,
            cluster: None,
            chat: None,
            limits,
            tls: None,
            access_log: false,
            web_ui: true,
        };
        adjust(&mut options);
        options.auth.access = access;
        let gateway = Gateway::build(options);
        let mut listeners = Vec::new();
        let mut urls = Vec::new();
        for mount in [Mount::Auth, Mount::Api, Mount::Stream, Mount::Combined] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            urls.push(format!("http://{}", listener.local_addr().unwrap()));
            listeners.push((Socket::Tcp(listener), mount));
        }
        let cancel = CancellationToken::new();
        let serving = (gateway, cancel.clone());
        let task = tokio::spawn(async move { serving.0.serve(listeners, serving.1).await });
        let [auth, api, stream, combined] = urls.try_into().unwrap();
        // Loading the machine's authorities is slow.
        let client = Client::builder().tls_certs_only([]).build().unwrap();
        let token = "0123456789abcdef0123456789abcdef".to_owned();
        let server = Self {
            services,
            bus,
            store,
            action_tokens,
            auth,
            api,
            stream,
            combined,
            token,
            client,
            dir,
            cancel,
            task: Some(task),
        };
        server.user("st2admin").await;
        server.add_token(&server.token, "st2admin", Duration::from_secs(3600)).await;
        server
    }

    pub fn now(&self) -> Timestamp {
        self.services.now()
    }

    pub async fn insert<T: Resource>(&self, doc: &T) {
        test_services::insert(&self.services, doc).await;
    }

    pub async fn user(&self, name: &str) {
        self.insert(&User::new(Id::fresh(self.now()), name)).await;
    }

    pub async fn add_token(&self, token: &str, user: &str, ttl: Duration) {
        let token = Token {
            id: Id::fresh(self.now()),
            user: user.to_owned(),
            token: token.to_owned(),
            expiry: self.now().saturating_add(ttl),
            metadata: Default::default(),
            service: false,
        };
        self.insert(&token).await;
    }

    /// Adds an action `pack.name`, with a runner that has no parameters of its own.
    pub async fn action(&self, pack: &str, name: &str, runner: &str, parameters: Value) {
        let runner_type: RunnerType = serde_json::from_value(json!({
            "id": Id::of_content(runner.as_bytes()), "uid": format!("runner_type:{runner}"), "name": runner,
            "runner_module": runner,
        }))
        .unwrap();
        self.insert(&runner_type).await;
        let action: Action = serde_json::from_value(json!({
            "id": Id::of_content(format!("{pack}.{name}").as_bytes()), "uid": Action::uid_of(pack, name),
            "ref": format!("{pack}.{name}"), "pack": pack, "name": name, "runner_type": runner,
            "parameters": parameters,
        }))
        .unwrap();
        self.insert(&action).await;
    }

    /// Sends a request as `st2admin`.
    pub async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Answer {
        let mut request =
            self.client.request(method, format!("{}{path}", self.api)).header("X-Auth-Token", &self.token);
        if let Some(body) = body {
            request = request.json(&body);
        }
        answer(request.send().await.unwrap()).await
    }

    pub async fn get(&self, path: &str) -> Answer {
        self.call(Method::GET, path, None).await
    }

    pub async fn post(&self, path: &str, body: Value) -> Answer {
        self.call(Method::POST, path, Some(body)).await
    }

    /// Stops the gateway, and waits until it has stopped.
    pub async fn stop(&mut self) {
        self.cancel.cancel();
        tokio::time::timeout(Duration::from_secs(10), self.task.take().unwrap()).await.unwrap().unwrap();
    }
}
