//! Adds this replica to a running cluster, and keeps its address in the log correct.
//!
//! A replica with `--join` asks a member to add it, and for the addresses of all members. Every replica keeps asking for a correction as
//! long as the log has another address for it, because a new leader does not know of earlier requests.

use std::collections::BTreeMap;
use std::time::Duration;

use plainsong_consensus::{Address, ChangeRefusal, ChangeVerdict, ClusterId, Member, MemberChange};
use plainsong_replica::replica::events::Event;
use plainsong_replica::wire::handshake::LinkKind;
use plainsong_replica::wire::operator::{Addresses, OperatorRequest};

use super::operator;
use super::operator::OperatorAnswer;
use super::peer_stream::PeerAccess;
use super::{Identity, LinkError};
use crate::actors::directory::MemberDirectory;
use crate::actors::envelope::ActorSender;

/// The longest pause between two requests to join or to correct an address.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The time within which a running replica is expected to get its address in the log corrected.
const CORRECTED_WITHIN: Duration = Duration::from_secs(5);

/// Why a replica could not join the cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinRefused {
    /// The leader refused the change.
    #[error("{0}")]
    Refused(ChangeRefusal),
    /// The contacted member or this replica refused the handshake, because their config files differ.
    #[error("{0}")]
    Differs(String),
    /// This replica's data directory belongs to a different cluster than the member at the given address.
    #[error(
        "its data directory belongs to another cluster than the member at {0}: correct `data_dir` or --join, or set the \
         directory aside"
    )]
    OtherCluster(String),
}

/// Asks the member at `contact` to add this replica, and retries until it accepts or refuses for good. Returns the addresses of all
/// members, including this replica.
pub async fn ask_to_join(
    contact: &str,
    access: &PeerAccess,
    (me, at): (Member, &Address),
    cluster: Option<ClusterId>,
) -> Result<Addresses, JoinRefused> {
    let question = OperatorRequest::Change(MemberChange::Join(me, at.clone()));
    let mut last_logged = String::new();
    loop {
        let waits = match operator::ask(contact, access, &question).await {
            Ok(OperatorAnswer { members, .. })
                if cluster.is_some() && members.cluster.is_some() && members.cluster != cluster =>
            {
                return Err(JoinRefused::OtherCluster(contact.to_owned()));
            }
            Ok(OperatorAnswer { verdict: ChangeVerdict::Done(_) | ChangeVerdict::Noted, mut members, .. }) => {
                members.addresses.retain(|known| known.id != at.id);
                members.addresses.push(at.clone());
                return Ok(members);
            }
            Ok(OperatorAnswer {
                verdict: ChangeVerdict::Refused(ChangeRefusal::ChangeInProgress) | ChangeVerdict::Later,
                ..
            }) => {
                format!("{contact} knows no leader, or another membership change is in progress")
            }
            Ok(OperatorAnswer { verdict: ChangeVerdict::Refused(why), .. }) => return Err(JoinRefused::Refused(why)),
            Err(error @ (LinkError::Refused(_) | LinkError::RefusedByPeer(_))) => {
                return Err(JoinRefused::Differs(format!("{contact}: {error}")));
            }
            Err(error) => format!("{contact}: {error}"),
        };
        if waits != last_logged {
            log::warn!("cannot join yet: {waits}; trying again every {} ms", RETRY_PAUSE.as_millis());
            last_logged = waits;
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Asks the leader, through any member, to record this replica's current address in the replicated log, whenever the
/// log has a different one. It waits a little before each request, because the change may already be in progress.
pub async fn request_address_update(
    identity: Identity,
    (me, at): (Member, Address),
    contact: Option<String>,
    replicator: ActorSender<Event>,
) {
    let question = OperatorRequest::Change(MemberChange::Join(me, at.clone()));
    let mut directory = identity.shared.directory.subscribe();
    let mut last_logged = String::new();
    for turn in 0..usize::MAX {
        drop(
            directory.wait_for(|directory| directory.needs_address_update).await.expect("`identity` holds the sender"),
        );
        // The leader makes one change at a time. Without jitter, replicas that have moved together would always ask together.
        tokio::time::sleep(RETRY_PAUSE.mul_f64(0.5 + fastrand::f64() / 2.0)).await;
        let members: Vec<String> = {
            let directory = directory.borrow();
            if !directory.needs_address_update {
                continue;
            }
            let others = directory.addresses.keys().filter(|id| **id != me.id).flat_map(|id| directory.internal(*id));
            // This replica may be the leader, and the others may wait to join at its new address.
            contact.iter().cloned().chain(others).chain([at.replicas.clone()]).collect()
        };
        let to = &members[turn % members.len()];
        let problem = match operator::ask(to, &identity.access, &question).await {
            Ok(OperatorAnswer { verdict: ChangeVerdict::Refused(why), .. })
                if why != ChangeRefusal::ChangeInProgress =>
            {
                why.to_string()
            }
            Err(error) if error.needs_operator() => format!("{to}: {error}"),
            Ok(OperatorAnswer { members, .. }) => {
                replicator.do_send(Event::Members(members));
                continue;
            }
            Err(_) => continue,
        };
        if problem != last_logged {
            log::warn!("the log does not have this replica as a voter at {}: {problem}", at.replicas);
            last_logged = problem;
        }
    }
}

/// Logs a warning if the config file has an outdated address for another replica: that replica answers at the address
/// in the replicated log, and not at the one in the file. Differing addresses alone prove nothing, because only that
/// replica can correct its address in the log ([`request_address_update`]), and it needs a leader to do so.
pub async fn warn_of_outdated_config(identity: Identity) {
    let mut directory = identity.shared.directory.subscribe();
    let mut last_logged = BTreeMap::new();
    let answers = async |id, at: &str| identity.dial(at, id, LinkKind::Probe).await.is_ok();
    while directory.wait_for(|directory| directory.alternatives != last_logged).await.is_ok() {
        tokio::time::sleep(CORRECTED_WITHIN).await;
        let MemberDirectory { addresses, alternatives, .. } = directory.borrow().clone();
        last_logged.retain(|id, at| alternatives.get(id) == Some(at));
        for (id, in_file) in alternatives {
            if let Some(in_log) =
                addresses.get(&id).map(|place| &place.replicas).filter(|_| !last_logged.contains_key(&id))
                && answers(id, in_log).await
            {
                if !answers(id, &in_file).await {
                    log::warn!(
                        "replica {id} is at {in_log}, as the log says, and not at {in_file}: correct its address in this \
                         replica's config.yaml, or restart replica {id} if it is to move"
                    );
                }
                last_logged.insert(id, in_file);
            }
        }
    }
}
