//! What a replica does at its start in a container: it gets the secret while it is root, gives up root, and says who can reach it.

use std::path::{Path, PathBuf};

use plainsong_command::access::variable;
use plainsong_command::{Exit, Failure, owner};
use plainsong_deploy::host_setup::{COMPOSE_CONFIG, COMPOSE_VARIABLE};
use plainsong_server::config::{Config, IMAGE_VARIABLE, PACKAGED_FILE, ReplicaConfig, URL_VARIABLE};

/// The variable that lets a replica create a missing `secret_file`. It is for replicas that share that file, as those of `compose.yaml` do.
const GENERATE_VARIABLE: &str = "PLAINSONG_GENERATE_SECRET";

/// Returns the operator's own config in a container of `compose.yaml`, if there is one. It replaces the default, and no other that is `named`.
pub(super) fn compose_config(named: Option<&Path>) -> Option<PathBuf> {
    let own = Path::new("/").join(COMPOSE_CONFIG);
    let is_default = named.is_none_or(|file| file == Path::new(PACKAGED_FILE));
    // If it cannot be read, that is an error, and no reason to run with the defaults.
    let exists = || !own.symlink_metadata().is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
    (is_default && variable(COMPOSE_VARIABLE).is_some() && exists()).then_some(own)
}

/// Prepares the process for running replica `id` of `config`, which was read from `file`.
pub(super) fn prepare(file: &Path, config: &mut Config, id: u16) -> Result<(), Failure> {
    match variable(GENERATE_VARIABLE).as_deref() {
        None | Some("0") => {}
        Some("1") => config.create_secret_file()?,
        Some(other) => {
            return Err(Failure::new(Exit::Config, format!("{GENERATE_VARIABLE} is {other:?}: write 1 or 0")));
        }
    }
    if variable(IMAGE_VARIABLE).is_none() {
        if variable(URL_VARIABLE).is_some() {
            log::info!(
                "{URL_VARIABLE} has an effect only in the container image; here, set `web_url` and `bind` in the config"
            );
        }
        return Ok(());
    }
    // A file that is mounted from the host belongs to a user of the host.
    config.preload_secret();
    owner::run_as_owner(file, config, id)?;
    if let Some(note) = config.replica(id).and_then(|replica| describe_access(config, replica)) {
        log::info!("{note}");
    }
    Ok(())
}

/// Says how a browser reaches the replica, and who can sign up. A config that exposes the replica itself has its own warnings.
fn describe_access(config: &Config, replica: &ReplicaConfig) -> Option<String> {
    let port = replica.web_port.filter(|_| replica.exposed().is_none())?;
    let url = config.web_url(replica)?;
    Some(match (replica.web_bind, config.is_signup_closed()) {
        (None, _) if config.replicas.len() > 1 => return None,
        (None, _) => format!(
            "this replica listens only on the container's loopback address, which a published port does not reach. For a browser, \
             run the container with `-p 127.0.0.1:{port}:{port} -e {URL_VARIABLE}=http://localhost:{port}`"
        ),
        (Some(_), false) => format!(
            "open {url} in a browser. Anyone who reaches port {port} can sign up, so publish it only on 127.0.0.1. To become the \
             admin, run `plainsong account first-admin` in this container"
        ),
        (Some(_), true) => format!(
            "the chat is at {url}, and sign-up is closed. For the first account, run `plainsong account first-admin` in this container"
        ),
    })
}
