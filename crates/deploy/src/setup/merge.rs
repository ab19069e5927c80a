//! Puts the arguments of `plainsong init --force` into an existing config. The cluster's name and all other settings stay. Pure.

use plainsong_server::config::{Config, ReplicaConfig};
use serde_yaml::{Error, Value};

use super::changes::{common_name, moved};
use super::edit;
use super::plan::{CERT_FILE, CertificateSource, KEY_FILE, Plan, SECRET_FILE};

/// Returns `text`, whose settings are `old`, with the hosts, the common name and the certificates of `plan`.
pub(super) fn merge(text: &str, old: &Config, plan: &Plan) -> Result<String, Error> {
    let fresh: Value = serde_yaml::from_str(&plan.config())?;
    let mut all: Value = serde_yaml::from_str(text)?;
    let was_public = old.replicas.iter().any(|replica| replica.exposed().is_some());
    all["replicas"] = if was_public {
        serde_yaml::to_value(replicas(old, plan, serde_yaml::from_value(fresh["replicas"].clone())?))?
    } else {
        fresh["replicas"].clone()
    };
    if !was_public {
        // The open sign-up of a trial on one machine must not reach the internet.
        all["accounts"] = fresh["accounts"].clone();
        if all["limits"]["connections_per_address"].is_null() {
            all["limits"]["connections_per_address"] = fresh["limits"]["connections_per_address"].clone();
        }
    }
    if old.secret.is_empty() && old.secret_file.as_os_str().is_empty() {
        all["secret_file"] = SECRET_FILE.into();
    }
    let old_name = common_name(old).unwrap_or_default();
    let renamed = |list: &[String], prefix: &str| {
        let [before, after] = [&old_name, &plan.common_name].map(|name| format!("{prefix}{name}"));
        let others = list.iter().filter(|entry| **entry != before && **entry != after);
        std::iter::once(&after).chain(others).cloned().collect::<Value>()
    };
    all["web"]["origins"] = renamed(&old.web.origins, "https://");
    match &plan.certificates {
        CertificateSource::Acme(directory) => {
            let before = old.acme.clone().unwrap_or_default();
            all["acme"]["accept_terms"] = true.into();
            all["acme"]["names"] = renamed(&before.names, "");
            if *directory != before.directory {
                all["acme"]["directory"] = directory.as_str().into();
            }
            keep_only_authority(&mut all);
        }
        CertificateSource::Files => {
            all["acme"] = Value::Null;
            all["tls"]["cert"] = CERT_FILE.into();
            all["tls"]["key"] = KEY_FILE.into();
        }
        CertificateSource::Proxy(_) => {
            all["acme"] = Value::Null;
            all["web"]["proxies"] = fresh["web"]["proxies"].clone();
            keep_only_authority(&mut all);
        }
    }
    let keys = ["replicas", "accounts", "limits", "secret_file", "web", "acme", "tls"];
    keys.into_iter().try_fold(text.to_owned(), |text, key| edit::set(&text, key, &all[key]))
}

/// Removes the certificate and its key from `tls`.
fn keep_only_authority(all: &mut Value) {
    let ca = std::mem::take(&mut all["tls"])["ca"].clone();
    if !ca.is_null() {
        all["tls"]["ca"] = ca;
    }
}

/// A host keeps the replica that has its name. The other hosts take over the remaining replicas in order, and then get new ids.
fn replicas(old: &Config, plan: &Plan, fresh: Vec<ReplicaConfig>) -> Vec<ReplicaConfig> {
    let is_named =
        |replica: &ReplicaConfig| plan.hosts.iter().any(|host| replica.host.eq_ignore_ascii_case(&host.name));
    let mut remaining = old.replicas.iter().filter(|replica| !is_named(replica));
    let mut last_id = old.replicas.iter().map(|replica| replica.id).max().unwrap_or(0);
    let mut replicas = Vec::new();
    for (host, fresh) in plan.hosts.iter().zip(fresh) {
        let named = old.replicas.iter().find(|replica| replica.host.eq_ignore_ascii_case(&host.name));
        replicas.push(match named.or_else(|| remaining.next()) {
            Some(kept) if old.has_tls() && plan.proxies().is_empty() => {
                ReplicaConfig { http_port: kept.http_port.or(fresh.http_port), ..moved(kept, host) }
            }
            Some(&ReplicaConfig { id, port, internal_port, irc_port, .. }) => {
                ReplicaConfig { id, port, internal_port, irc_port, ..fresh }
            }
            None => {
                last_id = last_id.saturating_add(1);
                ReplicaConfig { id: last_id, ..fresh }
            }
        });
    }
    replicas
}

#[cfg(test)]
mod tests {
    use plainsong_server::config::{LETS_ENCRYPT, Signup};

    use super::super::hosts::parse_hosts;
    use super::*;

    fn plan(name: &str, hosts: &str) -> Plan {
        let arguments: Vec<_> = hosts.split(' ').map(str::to_owned).collect();
        let hosts = parse_hosts(name, &arguments, |_| Ok(Vec::new())).expect("valid hosts");
        Plan { common_name: name.to_owned(), hosts, certificates: CertificateSource::Acme(LETS_ENCRYPT.to_owned()) }
    }

    fn parse(text: &str) -> Config {
        Config::parse(text.as_bytes()).unwrap_or_else(|problems| panic!("{text}\n{problems:?}"))
    }

    #[test]
    fn the_cluster_keeps_its_name_its_ids_and_its_other_settings() {
        let own = "# Ours.\noncall: { command: page.sh, rooms: ['#ops'] }\npush: { hosts: [] }\n";
        let first = plan("chat.example", "a.example=192.0.2.1 b.example=192.0.2.2");
        let before = first.config().replace("tls_port: 6001", "irc_port: 6697") + own;
        assert_eq!(merge(&before, &parse(&before), &first).expect("merged"), before);

        let second = plan("talk.example", "b.example=192.0.2.2 c.example=192.0.2.3 192.0.2.4");
        let text = merge(&before, &parse(&before), &second).expect("merged");
        let config = parse(&text);
        assert!(text.ends_with(own) && config.cluster == "chat.example", "{text}");
        let replicas: Vec<_> =
            config.replicas.iter().map(|replica| (replica.id, &*replica.host, replica.irc_port)).collect();
        assert_eq!(
            replicas,
            [(1, "c.example", Some(6697)), (2, "b.example", Some(6697)), (3, "host3.talk.example", None)]
        );
        assert_eq!(config.web.origins, ["https://talk.example"]);
        assert_eq!(config.acme.expect("it stays").names, ["talk.example"]);
    }

    #[test]
    fn a_trial_that_goes_public_keeps_its_data_and_closes_its_sign_up() {
        let before =
            "data_dir: /srv\nreplicas: [{id: 1, host: 127.0.0.1, port: 1, internal_port: 2}]\ntls: { ca: ca.pem }";
        let automatic = plan("chat.example", "192.0.2.1");
        let from_files = Plan { certificates: CertificateSource::Files, ..automatic.clone() };
        let text = merge(before, &parse(before), &from_files).expect("merged");
        let config = parse(&merge(&text, &parse(&text), &automatic).expect("merged"));
        assert_eq!(
            (&*config.cluster, config.data_dir.to_str(), config.accounts.signup),
            ("plainsong", Some("/srv"), Some(Signup::Closed))
        );
        assert!(
            config.acme.is_some()
                && config.certificate().is_none()
                && config.tls.is_some_and(|tls| tls.ca.ends_with("ca.pem"))
        );
    }
}
