//! Looks for the rules of firewall.nft in the kernels of the hosts. Connecting cannot show that they are gone, because they admit the hosts.

use std::fs;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use plainsong_command::Failure;
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::{ReplicaLocation, capture};
use plainsong_server::config::{Config, FIREWALL_FILE, ReplicaConfig};

use super::findings::{Finding, Level};

const TABLE: &str = "table inet plainsong";
const COMMAND_MAX: Duration = Duration::from_secs(20);

/// Checks this machine, and with `via` the other hosts.
pub(super) async fn check(file: &Path, config: &Config, via: Option<&str>) -> Result<Vec<Finding>, Failure> {
    if !fs::read_to_string(file.with_file_name(FIREWALL_FILE)).is_ok_and(|rules| rules.contains(TABLE)) {
        return Ok(Vec::new());
    }
    let mut checks = Vec::new();
    for replica in &config.replicas {
        let shell = Shell::find(config, &ReplicaLocation::of(replica), via)?;
        if shell.is_local() || via.is_some() {
            checks.push(check_host(replica, shell));
        }
    }
    Ok(join_all(checks).await)
}

async fn check_host(replica: &ReplicaConfig, shell: Shell) -> Finding {
    let run = async |words| {
        let give_up = async {
            tokio::time::sleep(COMMAND_MAX).await;
            "it did not finish in time".to_owned()
        };
        capture(&shell.line(words), give_up).await
    };
    let ((rules, errors), (unit, _)) =
        tokio::join!(run("/usr/sbin/nft --terse list ruleset inet"), run("systemctl is-enabled plainsong-firewall"));
    let rules =
        if errors.contains("\nfailed: ") { Err(errors.trim().lines().next().unwrap_or_default()) } else { Ok(&*rules) };
    let (level, text) = judge(rules, unit.trim() == "enabled");
    Finding(level, format!("replica {} ({}): its firewall rules {text}", replica.id, replica.host))
}

fn judge(rules: Result<&str, &str>, is_enabled: bool) -> (Level, String) {
    let table = match rules {
        Ok(rules) => rules.split_once(&format!("{TABLE} {{")).and_then(|(_, rest)| rest.split("\n}").next()),
        Err(why) => return (Level::Warning, format!("cannot be read, which needs root and nftables: {why}")),
    };
    if table.is_some_and(|table| table.contains("drop") || table.contains("reject")) {
        (Level::Good, "are loaded".to_owned())
    } else if is_enabled {
        (Level::Problem, "are gone: run `systemctl restart plainsong-firewall` there".to_owned())
    } else {
        (Level::Warning, "are not in use, so another firewall must close `port` and `internal_port`".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_rules_are_a_problem_only_where_setup_has_loaded_them() {
        let flushed = "table inet plainsong {\n\tchain input {\n\t}\n}\ntable inet other {\n drop\n}\n";
        for (rules, is_enabled, level) in [
            (Ok("table inet plainsong {\n tcp dport 5001 drop\n}\n"), true, Level::Good),
            (Ok(flushed), true, Level::Problem),
            (Ok(""), true, Level::Problem),
            (Ok(""), false, Level::Warning),
            (Err("not permitted"), true, Level::Warning),
        ] {
            assert_eq!(judge(rules, is_enabled).0, level, "{rules:?}");
        }
    }
}
