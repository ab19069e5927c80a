//! Looks up the host names of the members in the background, so that their addresses are known before a link needs them, and logs when
//! DNS fails.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};

use super::Identity;

/// How often the names are looked up.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(30);
/// A lookup that takes longer has probably waited for a nameserver that is down.
const SLOW_LOOKUP: Duration = Duration::from_secs(2);

/// Keeps resolving the host names of the cluster's members, for as long as the process serves. `publish` gets the IP
/// addresses of all members whenever they may have changed.
pub(super) async fn keep_resolved(identity: Identity, publish: impl Fn(Vec<IpAddr>)) {
    let resolver = &identity.access.resolver;
    let mut directory = identity.shared.directory.subscribe();
    let mut failing = BTreeSet::new();
    loop {
        let names: Vec<String> = {
            let directory = directory.borrow_and_update();
            directory.addresses.keys().flat_map(|id| directory.internal(*id)).collect()
        };
        let publish_known = || publish(names.iter().flat_map(|name| resolver.known(name)).map(|at| at.ip()).collect());
        publish_known();
        failing.retain(|name| names.contains(name));
        let started = Instant::now();
        let look_up = async |name| (name, resolver.look_up(String::as_str(name)).await);
        let mut lookups: FuturesUnordered<_> = names.iter().map(look_up).collect();
        loop {
            let (name, found) = tokio::select! {
                Some(ended) = lookups.next() => ended,
                _ = directory.changed() => break,
                () = sleep_until(started + LOOKUP_INTERVAL) => break,
            };
            publish_known();
            let problem = match (found, resolver.known(name).first()) {
                (Err(error), Some(known)) => Some(format!("{error}; using the last known address, {}", known.ip())),
                (Err(error), None) => Some(format!("{error}, and no earlier address is known")),
                (Ok(_), _) if started.elapsed() >= SLOW_LOOKUP => {
                    Some(format!("the DNS lookup of {name} took {} s", started.elapsed().as_secs()))
                }
                (Ok(_), _) => None,
            };
            match problem {
                Some(problem) if failing.insert(name.clone()) => {
                    log::warn!("{problem}: check the name, and the nameservers in /etc/resolv.conf");
                }
                None if failing.remove(name) => log::info!("the DNS lookup of {name} works again"),
                Some(_) | None => {}
            }
        }
    }
}
