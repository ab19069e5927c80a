//! Finds out how this replica is run, so that the web client can show admins the commands for this cluster.

use std::path::{self, Path};
use std::{env, fs};

use plainsong_command::{follow_up, output};
use plainsong_replica::session::{HostSetup, Supervisor};
use plainsong_server::config::{IMAGE_VARIABLE, PACKAGED_FILE, is_built_in};
use plainsong_server::mounts::lasting_mount;
use plainsong_server::text::without_mark;

use crate::setup::record;

/// systemd sets this variable for every service.
const SERVICE_VARIABLE: &str = "INVOCATION_ID";
/// The demo sets this variable for its replicas.
pub const DEMO_VARIABLE: &str = "PLAINSONG_IN_DEMO";
/// `compose.yaml` sets this variable.
pub const COMPOSE_VARIABLE: &str = "PLAINSONG_IN_COMPOSE";
/// The operator's config for `compose.yaml`, which Git ignores. The path is the same in the clone and in the root of a container.
pub const COMPOSE_CONFIG: &str = "packaging/settings/config.yaml";
/// The config that a command finds in the current directory.
const LOCAL_FILE: &str = "config.yaml";
/// What refills and recovers a stopped replica without `plainsong apply`.
const REFILL: &str = "rebuild --from-others -i {id}";
const RECOVER: &str = "recover --force -i {id} --lost {lost}";

/// Describes replica `id`, whose config was read from `file`. It `is_supervised` if `plainsong cluster` has started it.
pub fn detect(file: &Path, id: u16, is_supervised: bool) -> HostSetup {
    let path = if is_built_in(file) { Path::new(LOCAL_FILE) } else { file };
    let path = path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let supervisor = if is_supervised && env::var_os(DEMO_VARIABLE).is_some() {
        Supervisor::Demo
    } else if is_supervised {
        Supervisor::Cluster
    } else if env::var_os(IMAGE_VARIABLE).is_some() {
        Supervisor::Container
    } else if env::var_os(SERVICE_VARIABLE).is_some() && path == Path::new(PACKAGED_FILE) {
        Supervisor::Service
    } else {
        Supervisor::Other
    };
    let complete = |command: &str| output::column(&follow_up::complete(command));
    let backup = format!("plainsong backup -i {id} --to backups --keep 14");
    // The host may be unable to log in to the others, so admins are sent to the place from which the cluster is operated.
    let origin = record::origin(&path).filter(|_| supervisor == Supervisor::Service);
    let (apply_command, backup_command) = match supervisor {
        Supervisor::Service if origin.is_some() => {
            ("plainsong apply".to_owned(), "plainsong apply --backups 14".to_owned())
        }
        Supervisor::Cluster => (complete("plainsong cluster"), complete(&backup)),
        Supervisor::Service => ("sudo plainsong apply".to_owned(), "sudo plainsong apply --backups 14".to_owned()),
        Supervisor::Demo => ("plainsong cluster".to_owned(), String::new()),
        Supervisor::Container => return in_container(file, id),
        Supervisor::Other => (complete(&format!("plainsong server -i {id}")), complete(&backup)),
    };
    let uses_apply = supervisor == Supervisor::Service || record::is_applied(&path);
    let [refill_command, recover_command] = match &origin {
        Some((_, file)) => {
            apply_commands(&format!("plainsong apply --config {}", output::column(&follow_up::quoted(file))))
        }
        None if supervisor == Supervisor::Service => apply_commands(&apply_command),
        None if uses_apply => apply_commands(&complete("plainsong apply")),
        None => [REFILL, RECOVER].map(|words| complete(&format!("plainsong {words}"))),
    };
    let start_command = match supervisor {
        Supervisor::Service => "systemctl restart plainsong@{id}".to_owned(),
        Supervisor::Cluster | Supervisor::Other => complete("plainsong server -i {id}"),
        Supervisor::Demo | Supervisor::Container => String::new(),
    };
    HostSetup {
        supervisor,
        file: output::column(
            &origin.map_or_else(|| path.display().to_string(), |(machine, path)| format!("{path} on {machine}")),
        ),
        has_oncall: fs::read_to_string(file).is_ok_and(|text| has_oncall(&text)),
        create_command: is_built_in(file).then(|| complete(&format!("plainsong check-config --print > {LOCAL_FILE}"))),
        apply_command,
        backup_command,
        start_command,
        refill_command,
        recover_command,
        uses_apply,
    }
}

/// Returns the commands that refill and recover, given the one that applies the config.
fn apply_commands(apply: &str) -> [String; 2] {
    [apply.to_owned(), format!("{apply} --recover")]
}

/// The manual mounts `/backups`, because a backup in the data's volume would be lost with it.
fn in_container(file: &Path, id: u16) -> HostSetup {
    let backup = format!("plainsong backup -i {id} --to /backups --keep 14");
    let beside = match env::var_os(COMPOSE_VARIABLE) {
        Some(_) => "docker compose run --rm replica{id}",
        None => "docker run --rm -it --network host --volumes-from CONTAINER IMAGE",
    };
    let mut setup = HostSetup {
        supervisor: Supervisor::Container,
        file: output::column(&file.file_name().unwrap_or_default().to_string_lossy()),
        has_oncall: fs::read_to_string(file).is_ok_and(|text| has_oncall(&text)),
        create_command: None,
        apply_command: "docker exec CONTAINER plainsong check-config && docker restart CONTAINER".to_owned(),
        backup_command: format!("docker exec CONTAINER {backup}"),
        start_command: String::new(),
        refill_command: format!("{beside} {REFILL}"),
        recover_command: format!("{beside} {RECOVER}"),
        uses_apply: false,
    };
    if env::var_os(COMPOSE_VARIABLE).is_some() {
        setup.file = COMPOSE_CONFIG.to_owned();
        let copy = format!("mkdir -p packaging/settings && cp packaging/compose-config.yaml {COMPOSE_CONFIG}");
        setup.create_command = (!file.ends_with(COMPOSE_CONFIG)).then_some(copy);
        setup.apply_command = "scripts/compose_restart.sh".to_owned();
        setup.backup_command = format!("docker compose exec -T replica{id} {backup}");
    } else if lasting_mount(file).is_none() {
        setup.create_command = Some("docker cp CONTAINER:/etc/plainsong config".to_owned());
    }
    setup
}

/// The parsed config cannot tell a missing section from one with the default values.
fn has_oncall(text: &str) -> bool {
    let text = without_mark(text);
    serde_yaml::from_str::<serde_yaml::Value>(text).is_ok_and(|config| config.get("oncall").is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_counts_even_if_it_is_empty_but_not_as_a_comment() {
        let texts = ["cluster: a\noncall:\n", "\u{feff}oncall: {}\r\n", "{\"oncall\": {}}", "cluster: a\n# oncall:\n"];
        assert_eq!(texts.map(has_oncall), [true, true, true, false]);
    }
}
