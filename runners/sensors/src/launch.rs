//! Start of a sensor's process.
//!
//! A Python sensor runs in a fork of a warm interpreter, which saves memory, or in a fresh interpreter if its pack has
//! a virtualenv. Any other file is executed directly, and finds the channel's descriptor in the variable
//! `SQUALL_SENSOR_FD`.

use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use domain::Services;
use domain::access::action_token::ActionTokens;
use domain::access::token_permissions::TokenLimits;
use domain::rendering::fixed_settings::PackSettings;
use domain::rendering::pack_config::{config_secrets, fetch_secrets, pack_config_with};
use domain::secrets::external_secrets::SecretValues;
use domain::secrets::masking::SecretTexts;
use runners::process::spawn::{Environment, own_environment};
use runners::process::{Command, SystemUser};
use runners::python_script::control;
use runners::python_script::host::{PythonHost, Started};
use runners::python_script::interpreter::Interpreter;
use runners::python_script::zygote::CONTROL_FD;
use runners::runner::AttemptError;
use serde_json::{Value, json};

use super::file_watch::Files;
use super::specs::Spec;
use super::writable_view::{VIEWS, WritableView};
use super::{SensorOptions, protocol};

/// User of the sensors' API tokens, the same as in StackStorm, unless they belong to a team.
const USER: &str = model::Principal::SENSOR_USER;
/// Timeout for a Python interpreter to read its request.
const HAND_OVER: Duration = Duration::from_secs(20);

/// Starts sensors' processes.
pub struct Launcher {
    pub options: SensorOptions,
    pub tokens: ActionTokens,
    pub python: PythonHost,
    pub environment: Environment,
}

/// Started process, with the first message to send to it.
pub struct Launched {
    pub started: Started,
    pub start: Value,
    /// Command line, for the trigger `core.st2.sensor.process_spawn`.
    pub command: String,
    /// State of the sensor's files before the process started.
    pub files: Files,
    /// Secrets that the process was given.
    pub secrets: SecretTexts,
    pub external_secrets: SecretValues,
    /// To be kept until the process has ended.
    pub view: Option<WritableView>,
}

impl Launcher {
    pub fn new(mut options: SensorOptions, tokens: ActionTokens) -> Self {
        options.python.preload = ["squall_host.sensor", "http.client"].map(str::to_owned).to_vec();
        let python = PythonHost::new(options.python.clone(), Environment::new());
        Self { python, options, tokens, environment: own_environment() }
    }

    pub fn token(&self, services: &Services, spec: &Spec) -> String {
        let (now, ttl) = (services.now(), self.options.api.token_ttl);
        let team = spec.team.as_ref().map(|team| team.principal().to_string());
        let limits = TokenLimits::of_pack(&spec.row.pack, spec.permissions.clone());
        self.tokens.issue(spec.row.id, team.as_deref().unwrap_or(USER), limits, now, ttl)
    }

    /// Starts the process. The caller adds `lease_until` to the first message, as the lease may be renewed meanwhile.
    pub async fn launch(&self, services: &Services, spec: &Spec) -> Result<Launched, AttemptError> {
        let row = &spec.row;
        let pool = domain::executions::pools::sensor_pool(services, row).await?;
        if !services.settings.pools.contains(&pool) {
            domain::executions::pools::require_known(services, &pool).await?;
            return Err(AttemptError(format!("the sensor waits for a node of pool \"{pool}\"")));
        }
        let pack_directory = pack_directory(services, spec).await?;
        let file = entry_file(spec, &pack_directory)?;
        let external_secrets = fetch_secrets(services, &row.pack).await?;
        let config =
            pack_config_with(services, PackSettings::current(&row.pack), services.system_user(), &external_secrets)
                .await?;
        let token = self.token(services, spec);
        let mut secrets = config_secrets(services, &row.pack, &config).await?;
        secrets.add(&token);
        let start = json!({
            "type": "start", "protocol": protocol::VERSION, "ref": row.reference, "pack": row.pack,
            "class_name": row.name, "poll_interval": row.poll_interval, "config": config,
            "trigger_types": row.trigger_types, "api_url": self.options.api.url, "token": token,
            "pack_directory": pack_directory, "max_line": self.options.max_line,
            "max_page_size": self.options.max_page_size,
        });
        let is_python = file.extension().is_some_and(|extension| extension == "py");
        if !tokio::fs::try_exists(&file).await.unwrap_or(false) {
            return Err(AttemptError(format!("the sensor's file {} is not on this node", file.display())));
        }
        let (beside, virtualenv) = (file.clone(), services.settings.base_path.join("virtualenvs").join(&row.pack));
        let files = tokio::task::spawn_blocking(move || Files::beside(&beside, &virtualenv)).await.unwrap_or_default();
        let os_user = spec.team.as_ref().and_then(|team| team.os_user.clone());
        let team_user = SystemUser::of_team(os_user, self.options.python.isolate).await?;
        let mut view = None;
        let (started, command) = if is_python {
            let interpreter = self.python.interpreter(services, &row.pack, &pack_directory, None, team_user).await?;
            let user = self.python.user_for_run(&interpreter)?;
            if let Some(user) = user.clone() {
                view = writable_view(services, spec, pack_directory.clone(), file.clone(), user).await;
            }
            let options = &self.options.python;
            // The SDK adds the directory of the sensor's file at the end.
            let path = interpreter.import_path(options, &row.pack, &pack_directory);
            let mut env = self.variables(services, &token);
            env.extend(user.iter().flat_map(SystemUser::variables));
            interpreter.set_search_paths(&mut env, &self.environment, &path, &options.sdk_path);
            // Read by `sdk/python/squall_host/sensor.py`.
            let request = json!({
                "kind": "sensor", "file_path": view.as_ref().map_or(&file, |view| &view.file),
                "view": view.as_ref().map(|view| &view.root), "pack": row.pack, "class_name": row.name,
                "poll_interval": row.poll_interval, "log_level": options.log_level, "env": env, "path": path,
                "limits": options.memory_limit.map(|bytes| json!({"as": bytes})),
                "packages": self.python.awaited_packages(&row.pack, &interpreter),
                "become": user.as_ref().filter(|_| interpreter.virtualenv.is_none()),
            });
            let command = format!("{} {}", interpreter.executable.display(), file.display());
            (self.start_python(&interpreter, &request, user).await?, command)
        } else {
            (self.start_other(services, &file, &token, team_user.as_ref())?, file.display().to_string())
        };
        Ok(Launched { started, start, command, files, secrets, external_secrets, view })
    }

    async fn start_python(
        &self,
        interpreter: &Interpreter,
        request: &Value,
        user: Option<SystemUser>,
    ) -> Result<Started, AttemptError> {
        // A warm interpreter for each virtualenv would take more memory than its one or two sensors save.
        let mut started = match interpreter.virtualenv {
            None => self.python.start(interpreter).await?,
            Some(_) => self.python.start_fresh(interpreter, user)?,
        };
        let request = request.to_string();
        match tokio::time::timeout(HAND_OVER, control::send(&mut started.control, request.as_bytes())).await {
            // A process that has already ended reports the reason on stderr.
            Ok(_) => Ok(started),
            Err(_) => Err(AttemptError::new("the Python interpreter didn't read its launch request")),
        }
    }

    fn start_other(
        &self,
        services: &Services,
        file: &Path,
        token: &str,
        team_user: Option<&SystemUser>,
    ) -> Result<Started, AttemptError> {
        let mut environment = self.environment.clone();
        environment.extend(self.variables(services, token));
        environment.insert("SQUALL_SENSOR_FD".to_owned(), CONTROL_FD.to_string());
        let program = file.to_string_lossy().into_owned();
        let mut command = Command { args: vec![program.clone()], program, environment, ..Command::default() };
        let user = if team_user.is_some() { team_user } else { self.python.user()? };
        if let Some(user) = user {
            command = command.run_as(user.for_run());
        }
        Started::spawn(command, user)
            .map_err(|error| AttemptError(format!("{} can't be started: {error}", file.display())))
    }

    fn variables(&self, services: &Services, token: &str) -> Environment {
        let api = &self.options.api;
        let own =
            [("ST2_ACTION_API_URL", api.url.as_str()), ("ST2_AUTH_TOKEN", token), ("ST2_ACTION_AUTH_TOKEN", token)];
        let own = own.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let settings = runners::sdk::settings(&services.settings);
        api.variables(&services.settings.base_path).chain(own).chain(settings).collect()
    }
}

/// Creates the view for one process. Most sensors write nothing, so they start even if that fails.
async fn writable_view(
    services: &Services,
    spec: &Spec,
    pack: PathBuf,
    file: PathBuf,
    user: SystemUser,
) -> Option<WritableView> {
    let parent = services.settings.base_path.join(VIEWS).join(spec.row.id.to_string());
    let create = move || WritableView::create(&std::path::absolute(parent)?, &pack, &file, &user);
    let created = tokio::task::spawn_blocking(create).await.unwrap_or_else(|error| Err(error.into()));
    created.unwrap_or_else(|error| {
        tracing::warn!(sensor = spec.row.reference, %error, "the sensor won't be able to write beside its file");
        None
    })
}

/// Returns the directory of the pack on this node.
async fn pack_directory(services: &Services, spec: &Spec) -> Result<PathBuf, AttemptError> {
    let pack = &spec.row.pack;
    let own = services.settings.pack_dirs.iter().map(|directory| directory.join(pack));
    for candidate in own.chain(spec.pack_path.as_ref().map(PathBuf::from)) {
        if tokio::fs::try_exists(&candidate).await.unwrap_or(false) {
            return Ok(std::path::absolute(candidate)?);
        }
    }
    Err(AttemptError(format!("the directory of pack \"{pack}\" is not on this node")))
}

fn entry_file(spec: &Spec, pack_directory: &Path) -> Result<PathBuf, AttemptError> {
    let file = &spec.file;
    let is_below = file.components().all(|part| matches!(part, Component::Normal(_)));
    if is_below && file.components().next().is_some() {
        Ok(pack_directory.join("sensors").join(file))
    } else {
        Err(AttemptError(format!("the sensor's file {} is not inside its pack's sensors directory", file.display())))
    }
}
