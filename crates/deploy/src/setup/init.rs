//! `plainsong init`: writes the config, the secret and the keys of a new production cluster, and prints what to do next.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use chat::comma_separated;
use clap::{Args, ValueHint};
use plainsong_command::access::{is_public, variable, via};
use plainsong_command::shell::check_via;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::acme::AccountKey;
use plainsong_server::config::program_files::sibling_name;
use plainsong_server::config::{
    BACKUP_FILE, Config, ConfigError, FIREWALL_FILE, LETS_ENCRYPT, PACKAGED_FILE, TlsConfig, generate_secret,
    is_in_image,
};
use plainsong_server::text::without_mark;

use super::bundle::{self, Bundle, CONFIG_FILE, is_packaged_default};
use super::hosts::{Host, look_up, parse_hosts, parse_name};
use super::merge::merge;
use super::plan::{CERT_FILE, CertificateSource, KEY_FILE, Plan};

/// The text at the end of `--help`.
pub const HELP: &str = "\
A host is its public address, and gets the name host1.NAME, host2.NAME and so on. To choose its name, write HOSTNAME=ADDRESS, or only \
HOSTNAME if that already resolves. Separate the IPv4 and the IPv6 address of one host with a comma.

The files are written to the current directory, or to /etc/plainsong if you may write there, or next to the file that --config \
names. An existing secret or account key is kept. The command \
starts nothing, and contacts no host.

Examples:
  plainsong init chat.example 192.0.2.1 198.51.100.2 203.0.113.3 --accept-terms
  plainsong init chat.example a.example b.example c.example --accept-terms
  plainsong init chat.example 10.0.0.1 10.0.0.2 10.0.0.3 \\
    --cert fullchain.pem --key privkey.pem
  plainsong init chat.example 10.0.0.1 10.0.0.2 10.0.0.3 --proxy 10.0.0.7";

/// The environment variable with the default of `--acme-directory`.
const DIRECTORY_VARIABLE: &str = "PLAINSONG_ACME_DIRECTORY";
/// How many daily backups each host of a new cluster keeps.
const DAILY_BACKUPS: u16 = 3;
const ENABLED_UNITS: &str = "/etc/systemd/system/multi-user.target.wants";

/// The arguments of `plainsong init`.
#[derive(Debug, Args)]
pub struct InitArgs {
    /// The DNS name that people open in their browsers. It leads to all hosts
    #[arg(value_parser = parse_name)]
    pub name: String,
    /// The hosts, usually three or five. Each runs one replica
    #[arg(required = true, value_name = "HOST")]
    pub hosts: Vec<String>,
    /// Get certificates automatically, and accept the terms of the certificate authority. Those of Let's Encrypt are at
    /// https://letsencrypt.org/repository/
    #[arg(long, conflicts_with = "cert")]
    #[allow(rustdoc::bare_urls, reason = "this is a help text")]
    pub accept_terms: bool,
    /// The ACME directory of the certificate authority [default: $PLAINSONG_ACME_DIRECTORY, or that of Let's Encrypt]
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, conflicts_with = "cert")]
    pub acme_directory: Option<String>,
    /// Use the certificate in this PEM file instead of automatic ones. It must be valid for NAME and for the names of all hosts
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "key")]
    pub cert: Option<PathBuf>,
    /// The PEM file with the private key for --cert
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "cert")]
    pub key: Option<PathBuf>,
    /// Leave ports 80 and 443 and the certificates to a reverse proxy, which forwards to port 8001. Give its addresses or networks, or none
    /// if it runs on the hosts themselves
    #[arg(long, value_name = "ADDRESS,…", num_args = 0..=1, value_delimiter = ',')]
    #[arg(conflicts_with_all = ["cert", "accept_terms", "acme_directory"])]
    pub proxy: Option<Vec<String>>,
    /// The prefix with which later commands run as root on a host; {host} stands for its name [default: ssh {host}]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    /// Replace the hosts, the common name and the certificates in an existing config, and its firewall rules. The cluster keeps its name
    /// and its other settings, and the earlier files get the suffix .old
    #[arg(long)]
    pub force: bool,
}

/// Runs `plainsong init`. `named` is the value of `--config`, if it was given.
pub fn run(args: &InitArgs, named: Option<PathBuf>) -> Result<(), Failure> {
    let file = named.unwrap_or_else(default_file);
    check_via(args.via.as_deref())?;
    let existing = if args.force { read_existing(&file)? } else { None };
    let old = existing.as_ref().map(|(_, config)| config);
    let hosts = parse_hosts(&args.name, &args.hosts, look_up).map_err(|why| Failure::new(Exit::Usage, why))?;
    let certificates = certificate_source(args, old, &hosts)?;
    let plan = Plan { common_name: args.name.clone(), hosts, certificates };
    let text = match &existing {
        Some((text, old)) => merge(text, old, &plan).map_err(|error| Failure::of(Exit::Config, &error))?,
        None => plan.config(),
    };
    let config = Config::parse(text.as_bytes())
        .map_err(|problems| Failure::new(Exit::Usage, format!("{}: {}", problems[0].what, problems[0].advice)))?;
    if !args.force {
        check_nothing_is_lost(&file, &text)?;
        check_rules_are_kept(&file.with_file_name(FIREWALL_FILE), &plan.firewall(&config))?;
    }
    let mut bundle = secrets(args, &plan, &file, &config)?;
    let is_new = fs::read(&file).map_or(true, |old| is_packaged_default(&old));
    // A container has no timer.
    let starts_backups = is_new && !file.with_file_name(BACKUP_FILE).exists() && !is_in_image();
    if starts_backups {
        bundle.set_backups(&file, DAILY_BACKUPS)?;
    }
    bundle.insert(FIREWALL_FILE, plan.firewall(&config));
    bundle.insert(CONFIG_FILE, text);
    let written = bundle.write(&file)?;
    via::remember(&file, args.via.as_deref());
    for warning in warnings(&plan) {
        output::print_stderr(&warning);
    }
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let folder = folder.map_or_else(|| "the current directory".to_owned(), |folder| folder.display().to_string());
    let done = match written[..] {
        [] => format!("The files in {folder} are up to date.\n"),
        _ => format!("Wrote {} in {folder}.\n", comma_separated(written)),
    };
    let kept = old.map(|old| {
        let except = if old.accounts == config.accounts {
            ""
        } else {
            ", except that sign-up is closed and passwords are required"
        };
        format!("The cluster keeps its name, {}, and its other settings{except}.\n", config.cluster)
    });
    let backups = starts_backups.then(|| {
        format!("Each host will keep {DAILY_BACKUPS} daily backups, if its disk has room; `plainsong apply --backups COUNT` changes that.\n")
    });
    let notes = String::from_iter(kept.into_iter().chain(backups));
    Ok(output::print_advice(&(done + &notes + &plan.next_steps(&config, old.is_none())))?)
}

/// Returns the installed config if this user may write it or this machine is a host, and otherwise one in the current directory.
fn default_file() -> PathBuf {
    let folder = Path::new(PACKAGED_FILE).ancestors().skip(1).find(|folder| folder.exists());
    let is_writable = folder.is_some_and(|folder| rustix::fs::access(folder, rustix::fs::Access::WRITE_OK).is_ok());
    let units = fs::read_dir(ENABLED_UNITS).into_iter().flatten().flatten();
    let is_host = units.map(|unit| unit.file_name()).any(|name| name.to_string_lossy().starts_with("plainsong@"));
    if is_writable || is_host { PACKAGED_FILE.into() } else { CONFIG_FILE.into() }
}

/// Returns the text and the settings of `file`, unless it has nothing to keep. They need not be valid: a backup's lack the secret.
fn read_existing(file: &Path) -> Result<Option<(String, Config)>, Failure> {
    if !file.exists() {
        return Ok(None);
    }
    let text = without_mark(&bundle::read(file)?).to_owned();
    // The parser's error is dropped, because it could quote a secret.
    let config: Config = serde_yaml::from_str(&text).map_err(|_| {
        let next = "correct what `plainsong check-config` reports, or move the file aside";
        Failure::new(Exit::Config, format!("the settings in {} cannot be kept: {next}", file.display()))
    })?;
    let has_run = config.replicas.iter().any(|replica| config.replica_dir(replica.id).exists());
    let is_unused = config == Config::default() || is_packaged_default(text.as_bytes()) && !has_run;
    Ok((!is_unused).then_some((text, config)))
}

fn certificate_source(args: &InitArgs, old: Option<&Config>, hosts: &[Host]) -> Result<CertificateSource, Failure> {
    if let Some(named) = &args.proxy {
        let of_hosts = hosts.iter().flat_map(|host| &host.addresses).map(IpAddr::to_string);
        let own = ["127.0.0.1", "::1"].map(str::to_owned).into_iter().chain(of_hosts);
        let proxies =
            if named.is_empty() { own.collect() } else { named.iter().map(|one| one.trim().to_owned()).collect() };
        return Ok(CertificateSource::Proxy(proxies));
    }
    if args.cert.is_some() {
        return Ok(CertificateSource::Files);
    }
    let directory = args.acme_directory.clone().or_else(|| variable(DIRECTORY_VARIABLE));
    let directory = directory.or_else(|| Some(old?.acme.as_ref()?.directory.clone()));
    let directory = directory.unwrap_or_else(|| LETS_ENCRYPT.to_owned());
    if args.accept_terms {
        return Ok(CertificateSource::Acme(directory));
    }
    let terms = match directory.as_str() {
        LETS_ENCRYPT => "Let's Encrypt, at https://letsencrypt.org/repository/".to_owned(),
        other => format!("the certificate authority at {other}"),
    };
    let why = format!(
        "automatic certificates are subject to the terms of {terms}\nadd --accept-terms if you agree to them, or use a certificate of \
         your own with --cert and --key, or a reverse proxy with --proxy"
    );
    Err(Failure::new(Exit::Usage, why))
}

/// Fails if `file` has a config that the operator wrote, or one under which a replica has run.
fn check_nothing_is_lost(file: &Path, new: &str) -> Result<(), Failure> {
    let Some(old) = fs::read(file).ok().filter(|old| old != new.as_bytes()) else { return Ok(()) };
    if !is_packaged_default(&old) {
        let why = format!(
            "{} exists already: add --force to change its hosts and certificates, or name another file with --config",
            file.display()
        );
        return Err(Failure::new(Exit::Failed, why));
    }
    let Ok(old) = Config::load(file) else { return Ok(()) };
    match old.replicas.iter().map(|replica| old.replica_dir(replica.id)).find(|dir| dir.exists()) {
        None => Ok(()),
        Some(dir) => {
            let why =
                "has the data of a cluster: add --force to keep it, or stop its replica and move that directory aside";
            Err(Failure::new(Exit::Failed, format!("{} {why}", dir.display())))
        }
    }
}

/// Fails if `file` has other firewall rules than `new`. The operator corrects them by hand when a host gets a new address.
fn check_rules_are_kept(file: &Path, new: &str) -> Result<(), Failure> {
    if fs::read(file).is_ok_and(|old| old != new.as_bytes()) {
        let why = format!("{} exists already, with other rules: add --force to replace it", file.display());
        return Err(Failure::new(Exit::Failed, why));
    }
    Ok(())
}

/// Returns the secret, keys and certificate that the config names, except for a secret and an account key that are already next to `file`.
fn secrets(args: &InitArgs, plan: &Plan, file: &Path, config: &Config) -> Result<Bundle, Failure> {
    let is_missing = |name: &str| !fs::metadata(file.with_file_name(name)).is_ok_and(|found| found.len() > 0);
    let mut bundle = Bundle::default();
    let to_create = |path: &Path| {
        let whole = file.with_file_name("").join(path);
        sibling_name(file, &whole).filter(|name| !path.as_os_str().is_empty() && is_missing(name)).map(str::to_owned)
    };
    if let Some(name) = to_create(&config.secret_file) {
        // The replicas of a trial have generated one in `data_dir`.
        let in_use = Config::load(file).and_then(|old| old.read_secret()).map(|secret| secret.trim().to_owned());
        bundle.insert(&name, in_use.or_else(|_| generate_secret())? + "\n");
    }
    if let Some((cert, key)) = args.cert.clone().zip(args.key.clone()) {
        let files = TlsConfig { cert, key, ..TlsConfig::default() };
        check_certificate(&files, plan)?;
        bundle.insert(CERT_FILE, bundle::read(&files.cert)?);
        bundle.insert(KEY_FILE, bundle::read(&files.key)?);
    } else if let Some(name) = config.acme.as_ref().and_then(|acme| to_create(&acme.account_key)) {
        bundle.insert(&name, AccountKey::generate_pem().map_err(io::Error::other)?);
    }
    Ok(bundle)
}

fn check_certificate(files: &TlsConfig, plan: &Plan) -> Result<(), Failure> {
    let pem = files.read().map_err(ConfigError::from)?;
    files.server_config(&pem).map_err(ConfigError::from)?;
    let names = std::iter::once(&plan.common_name).chain(plan.hosts.iter().map(|host| &host.name));
    let missing = comma_separated(names.filter(|name| !pem.is_for(name)));
    if missing.is_empty() {
        return Ok(());
    }
    let advice = "get one for all names, or give the hosts names that it has, as in HOSTNAME=ADDRESS";
    Err(Failure::new(Exit::Config, format!("{} is not valid for {missing}: {advice}", files.cert.display())))
}

fn warnings(plan: &Plan) -> Vec<String> {
    let mut warnings = Vec::new();
    if plan.hosts.len() < 3 {
        warnings.push("with fewer than three hosts, the chat stops whenever one of them is down".to_owned());
    }
    let has_ipv6 = |host: &Host| host.addresses.iter().any(IpAddr::is_ipv6);
    if plan.hosts.iter().any(has_ipv6) && !plan.hosts.iter().all(has_ipv6) {
        warnings.push(
            "only some hosts have an IPv6 address: if the others can use IPv6 too, give their addresses, or the firewall blocks them"
                .to_owned(),
        );
    }
    if matches!(plan.certificates, CertificateSource::Proxy(_)) && plan.addresses().any(is_public) {
        warnings.push(
            "a proxy forwards passwords and messages unencrypted: between public addresses, run one on each host, and let it forward \
             only to 127.0.0.1"
                .to_owned(),
        );
    }
    let private = comma_separated(plan.addresses().filter(|address| !is_public(*address)));
    if !private.is_empty() && plan.certificates == CertificateSource::Acme(LETS_ENCRYPT.to_owned()) {
        warnings.push(format!(
            "Let's Encrypt cannot reach {private}, so no host would get a certificate: give the public addresses, or use --cert and --key"
        ));
    }
    warnings
}
