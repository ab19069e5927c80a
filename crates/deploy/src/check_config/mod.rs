//! `plainsong check-config`: validates a config and summarises it, or prints all its settings.

mod findings;
mod firewall;
mod login;
mod online;
mod replica;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::thread;

use clap::{Args, ValueHint};
use plainsong_command::access::{routes, via};
use plainsong_command::shell::check_via;
use plainsong_command::{DataArg, Failure, load, output, owner};
use plainsong_consensus::majority::majority;
use plainsong_server::acme::AccountKey;
use plainsong_server::config::{Config, Replication, default_config_path, is_built_in, is_in_image, program_problem};
use plainsong_server::mounts::lasting_mount;

/// The arguments of `plainsong check-config`.
#[derive(Debug, Args)]
pub struct CheckConfigArgs {
    /// The config file to check; it takes precedence over --config
    #[arg(value_hint = ValueHint::FilePath)]
    pub file: Option<PathBuf>,
    /// Print all settings except the secret, in the form of a config file
    #[arg(long)]
    pub print: bool,
    /// Also test the running cluster from this machine: DNS names, blocked ports, round trips, clocks, certificates, members,
    /// firewall rules, push services, paging and the company login
    #[arg(long, conflicts_with = "print")]
    pub online: bool,
    /// With --online, reach the hosts' private ports and firewall rules through a prefix such as 'ssh {host}'. It is remembered [default:
    /// the last one]
    #[arg(long, value_name = "COMMAND", requires = "online")]
    pub via: Option<String>,
}

/// Runs `plainsong check-config`. `named` is the value of `--config`, if it was given.
pub fn run(args: &CheckConfigArgs, named: Option<PathBuf>) -> Result<(), Failure> {
    let file = args.file.clone().or(named).unwrap_or_else(|| {
        let usual = default_config_path();
        // With `plainsong check-config --print > config.yaml`, the shell has just created an empty file. Use the built-in config then.
        let is_new = args.print && fs::metadata(&usual).is_ok_and(|found| found.len() == 0);
        if is_new { PathBuf::new() } else { usual }
    });
    if args.print {
        return Ok(output::print(&load(&file, &DataArg::default())?.to_yaml(&file)?)?);
    }
    let config = Config::load(&file)?;
    let warnings: String = warnings(&file, &config)?.iter().map(|warning| format!("warning: {warning}\n")).collect();
    output::print(&(summary(&file, &config) + &warnings))?;
    if !args.online {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let via = via::choose(&file, args.via.as_deref());
    check_via(via.as_deref())?;
    routes::use_for(&config, via.as_deref());
    let checked = runtime.block_on(online::run(&file, &config, via.as_deref()));
    // A DNS lookup that has timed out may still block a thread.
    runtime.shutdown_background();
    checked.inspect(|()| via::remember(&file, args.via.as_deref()))
}

/// Checks the files and programs that a config names, and returns warnings about it. Fails if a replica could not start with it. `file` is
/// where the config was read from.
pub(crate) fn warnings(file: &Path, config: &Config) -> Result<Vec<String>, Failure> {
    match config.read_secret() {
        Ok(_) => {}
        // The default secret file may be missing or unreadable: the first replica generates it, and only that replica's user can read it.
        Err(_) if config.secret_file.as_os_str().is_empty() && File::open(config.data_dir.join("secret")).is_err() => {}
        Err(error) => return Err(error.into()),
    }
    config.acme.as_ref().map(|acme| AccountKey::read(&acme.account_key)).transpose()?;
    // A config outside `/etc` may be a draft, which the replicas' user does not need to read. In the image, root reads it and the secret.
    let read_first = [Some(file).filter(|file| file.starts_with("/etc")), Some(&*config.secret_file)];
    let mut others = config.clone();
    let others = others.paths_mut().filter(|(key, _)| !["data_dir", "log.archive", "secret_file"].contains(key));
    let needed = read_first.into_iter().flatten().filter(|_| !is_in_image()).chain(others.map(|(_, path)| &**path));
    owner::check_readable(file, &config.data_dir, &Vec::from_iter(needed))?;
    // Names are resolved in parallel: each may take seconds.
    let warnings = thread::scope(|scope| {
        let asked: Vec<_> =
            config.replicas.iter().map(|replica| scope.spawn(|| config.host_warning(replica))).collect();
        asked.into_iter().filter_map(|one| one.join().expect("a panic aborts")).collect::<Vec<_>>()
    });
    let warnings = warnings.into_iter().chain(config.signup_warning()).chain(config.secret_warning(false)?);
    let warnings = warnings.chain(config.certificate_warnings()?);
    let warnings = warnings.chain(program_warning("away.command", &config.away.command));
    let warnings = warnings.chain(program_warning("oncall.command", &config.oncall.command));
    let warnings = warnings.chain(config.oncall.warning()).chain(config.oncall.watchdog_problem());
    let warnings =
        warnings.chain(config.oncall.services().into_iter().filter_map(|service| service.read_token().err()));
    Ok(warnings
        .chain(config.push_contact_warning())
        .chain(login::warnings(config))
        .chain(mount_warning(file))
        .collect())
}

/// Most editors replace a file, which a container that has mounted it alone sees only after its restart.
fn mount_warning(file: &Path) -> Option<String> {
    (is_in_image() && lasting_mount(file)?.is_file()).then(|| format!("{} is mounted as a single file, so this check may have read it as it was before your edit: mount its folder", file.display()))
}

/// Returns a warning if the program in the setting `key` cannot be started. Without this check, the problem would show up only in the
/// diagnostic log, once somebody is away or is paged.
fn program_warning(key: &str, program: &Path) -> Option<String> {
    let why = program_problem(program).filter(|_| !program.as_os_str().is_empty())?;
    Some(format!("`{key}`: {} {why}", program.display()))
}

/// Formats a summary of the config, so that the user can spot mistakes.
fn summary(file: &Path, config: &Config) -> String {
    let replicas = config.replicas.len();
    let majority = majority(replicas);
    let (must, may_fail) = match config.replication {
        Replication::Quorum => (format!("{majority} of them must agree"), replicas - majority),
        Replication::PrimaryBackup => ("all that have not crashed must agree".to_owned(), replicas - 1),
    };
    let name =
        if is_built_in(file) { "no config.yaml here: the built-in config".into() } else { file.display().to_string() };
    let mut text = format!(
        "{name}: good\ncluster {}: {replicas} replicas; {must}, {may_fail} may fail\ndata in {}\nsecret in {}\n",
        config.cluster,
        config.data_dir.display(),
        config.secret_location(),
    );
    for replica in &config.replicas {
        let bind = replica.bind.map(|address| format!(", listening on {address}")).unwrap_or_default();
        let web = config.web_url(replica).map(|url| format!(", browsers {url}")).unwrap_or_default();
        let tls = replica.tls_address().map(|address| format!(", clients with TLS {address}")).unwrap_or_default();
        let irc = config.irc_url(replica).map(|url| format!(", IRC clients {url}")).unwrap_or_default();
        text += &format!(
            "replica {}: clients {}, replicas {}{web}{tls}{irc}{bind}\n",
            replica.id,
            replica.client_address(),
            replica.internal_address()
        );
    }
    if let Some(acme) = &config.acme {
        text += &format!("certificates from {}, kept in {}\n", acme.directory, config.certificates_dir().display());
    }
    if let Some(program) = config.oncall.program() {
        let rooms = chat::comma_separated(config.oncall.room_names());
        text += &format!("pages in {rooms} run {}\n", program.display());
    }
    for service in config.oncall.services() {
        let rooms = chat::comma_separated(config.oncall.room_names());
        text += &format!("pages in {rooms} go to {} at {}\n", service.method.title(), service.url);
    }
    if let Some((_, interval)) = config.oncall.watchdog() {
        text += &format!("the leader requests the watchdog's URL every {} s\n", interval.as_secs());
    }
    text
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn an_away_command_that_cannot_start_causes_a_warning() {
        let folder = tempfile::tempdir().expect("a folder");
        let program = folder.path().join("away.sh");
        let response = || program_warning("away.command", &program).unwrap_or_default();
        assert!(response().contains("away.sh does not exist on this host"), "{}", response());
        fs::write(&program, "#!/bin/sh\r\n").expect("written");
        assert!(response().contains("`chmod +x` on it"), "{}", response());
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is ours");
        assert!(response().contains("Windows line endings"), "{}", response());
        fs::write(&program, "#! /no/such/shell -e\n").expect("written");
        assert!(response().contains("names an interpreter"), "{}", response());
        fs::write(&program, "\u{feff}#!/bin/sh\n").expect("written");
        assert!(response().contains("byte order mark"), "{}", response());
        fs::write(&program, "#!/bin/sh\ntrue\r\n").expect("written");
        assert_eq!(response(), "");
        assert_eq!(program_warning("away.command", Path::new("")), None);
    }

    #[test]
    fn the_summary_counts_the_replicas_that_may_fail() {
        let config = Config::load(Path::new("")).expect("the shipped config.yaml is sound");
        let text = summary(Path::new("config.yaml"), &config);
        assert!(text.contains("5 replicas; 3 of them must agree, 2 may fail"), "{text}");
        assert!(
            text.contains(
                "replica 4: clients 127.0.0.1:5004, replicas 127.0.0.1:7004, browsers http://127.0.0.1:8004\n"
            ),
            "{text}"
        );
    }
}
