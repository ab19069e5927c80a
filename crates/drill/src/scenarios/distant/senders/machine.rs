//! The monitoring machine: a fourth host, on which real programs run the [recipes].

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::enclosure::{need, succeed};
use crate::sites::{COMMON_NAME, SITES, WEB_PORT, host_name};
use crate::stage::DrillRun;
use crate::{Cluster, DrillError, Host, LineClient, recipes};

const ALERTMANAGER: &str = "prometheus-alertmanager";
const CERTIFICATE: &str = "cert.pem";
/// The placeholders of the recipes, each with the request that creates its key.
const KEYS: [(&str, &str); 2] =
    [("PAGE_KEY", "integration|#ops|create|page|monitor"), ("POST_KEY", "integration|#ops|create|post|job")];

/// Makes the replicas serve HTTPS on port 443, as `plainsong init` does, with a certificate that only the drill's programs trust.
///
/// # Errors
/// [`DrillError::Skip`] if one of those programs is missing.
pub fn configure_https(cluster: &Cluster) -> Result<(), DrillError> {
    for (program, flag) in [("curl", "--version"), (ALERTMANAGER, "--version"), ("nginx", "-v"), ("openssl", "version")]
    {
        need("find a program", Command::new(program).arg(flag))?;
    }
    let names = SITES.map(|site| format!(",DNS:{}", host_name(site))).concat();
    let arguments = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN={COMMON_NAME} \
         -addext subjectAltName=DNS:{COMMON_NAME}{names} -keyout key.pem -out {CERTIFICATE}"
    );
    need("create a certificate", Command::new("openssl").args(arguments.split(' ')).current_dir(cluster.dir()))?;
    let text = fs::read_to_string(cluster.config()).map_err(DrillError::io("read config.yaml"))?;
    let text = text.replace(&format!("web_port: {WEB_PORT},"), "web_port: 443,");
    let text =
        format!("{text}tls: {{ cert: {CERTIFICATE}, key: key.pem }}\nweb: {{ origins: ['https://{COMMON_NAME}'] }}\n");
    fs::write(cluster.config(), text).map_err(DrillError::io("write config.yaml"))
}

/// The machine and its servers, which end with this value.
pub struct Machine {
    host: Host,
    dir: PathBuf,
    /// The key for each of [`KEYS`].
    keys: Vec<String>,
    servers: Vec<Child>,
}

impl Machine {
    /// Creates the keys of the recipes, through a connection of the owner of `#ops`.
    pub fn create(stage: &mut DrillRun, owner: &mut LineClient) -> Result<Self, DrillError> {
        let mut keys = Vec::new();
        for (_, request) in KEYS {
            let reply = owner.request_with_retries(request)?;
            keys.extend(reply.last.rsplit('|').next().map(str::to_owned));
        }
        Ok(Self { host: stage.network().guest_host(), dir: stage.cluster.dir().to_owned(), keys, servers: Vec::new() })
    }

    /// Starts an Alertmanager that takes alerts at `port`.
    pub fn start_alertmanager(&mut self, port: u16, config: &str) -> Result<(), DrillError> {
        let command = format!(
            "{ALERTMANAGER} --config.file={port}.conf --storage.path={port} --cluster.listen-address= \
             --web.listen-address=127.0.0.1:{port}"
        );
        self.start_server(port, &command, config, "/-/ready")
    }

    /// Starts nginx as the failover proxy.
    pub fn start_proxy(&mut self) -> Result<(), DrillError> {
        const PORT: u16 = 8480;
        let recipe = recipes::FAILOVER_PROXY.text().replace("/etc/ssl/certs/ca-certificates.crt", CERTIFICATE);
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path nginx;"));
        let config = format!(
            "user root; daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {} {recipe} }}",
            paths.concat()
        );
        self.start_server(PORT, &format!("nginx -e stderr -p ./ -c {PORT}.conf"), &config, "/health")
    }

    /// Runs a shell script, which must succeed and limit its own time.
    pub fn run(&self, script: &str) -> Result<(), DrillError> {
        succeed(self.command().args(["sh", "-c", &self.fill_in(script)]))
            .map_err(|answer| DrillError::Refused { request: script.to_owned(), answer })
    }

    /// Writes `config` to `PORT.conf`, starts the server, and waits until it answers at `path`.
    fn start_server(&mut self, port: u16, command: &str, config: &str, path: &str) -> Result<(), DrillError> {
        fs::write(self.dir.join(format!("{port}.conf")), self.fill_in(config))
            .map_err(DrillError::io("write a config"))?;
        let log = File::create(self.dir.join(format!("{port}.log"))).map_err(DrillError::io("create a log"))?;
        let mut server = self.command();
        // The server must also end if the drill is killed.
        server.args(["setpriv", "--pdeathsig", "KILL"]).args(command.split(' ')).stdout(Stdio::null()).stderr(log);
        self.servers.push(server.spawn().map_err(DrillError::io(command))?);
        self.run(&format!("curl -fsS -m 5 --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:{port}{path}"))
    }

    /// Puts the keys in place of a recipe's placeholders.
    fn fill_in(&self, recipe: &str) -> String {
        let mut text = recipe.to_owned();
        for ((placeholder, _), key) in KEYS.iter().zip(&self.keys) {
            text = text.replace(placeholder, key);
        }
        text
    }

    /// Returns a command that runs its arguments on this machine, without the user's proxy settings.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.host.enter[0]);
        command.args(&self.host.enter[1..]).current_dir(&self.dir).stdin(Stdio::null());
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.env("HOME", &self.dir).env("SSL_CERT_FILE", CERTIFICATE);
        command
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}
