//! Runs one replica until it must stop: opens its ports and data directory, starts its threads and actors, connects them, and ends
//! them in order.

mod data_dir;
mod error;
pub mod forget;
mod from_config;
pub mod host_files;
mod lineage;
mod listeners;
mod log_check;
mod ready;
mod reload;
mod signals;

use std::net::TcpListener;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actix::{Actor, Addr, Arbiter, System};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use plainsong_client::Resolver;
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::mode::Core;
use plainsong_consensus::{ClusterId, Recovered, ReplicaId, Run, Settings};
use plainsong_replica::machine::body::mode_name;
use plainsong_replica::machine::{Formats, MachineStorage as _};
use plainsong_replica::replica::ExpiryPace;
use plainsong_replica::replica::FailedTurns;
use plainsong_replica::replica::ReplicaSettings;
use plainsong_replica::replica::cluster::election::ElectionTimers;
use plainsong_replica::replica::cluster::liveness::Liveness;
use plainsong_replica::replica::cluster::releases::RELEASE;
use plainsong_replica::replica::delivery::receipts::RECEIPTS_BYTES_MAX;
use plainsong_replica::replica::events::StopReason;
use plainsong_replica::session::{HostSetup, Supervisor};
use plainsong_replica::wire;
use plainsong_replica::wire::operator::Addresses;
use plainsong_storage::{BaseState, LogStore, Opened, Reserve, StateStore, StorageError};
use tokio::sync::{oneshot, watch};

use crate::acme::AutomaticCertificate;
use crate::actors::clients::client_listener::{ClientPorts, ConnectionSettings};
use crate::actors::directory::Shared;
use crate::actors::election::Election;
use crate::actors::envelope::ActorSender;
use crate::actors::heartbeat::Heartbeat;
use crate::actors::links::Identity;
use crate::actors::links::dialing::dial_all_members;
use crate::actors::links::joining;
use crate::actors::links::peer_listener;
use crate::actors::links::peer_listener::PeerRecipients;
use crate::actors::links::peer_stream::PeerAccess;
use crate::actors::links::succession::ask_at_web_ports;
use crate::actors::messages::ActionTargets;
use crate::actors::phones::PhoneCaller;
use crate::actors::push::Pusher;
use crate::actors::replicator::Replicator;
use crate::actors::threads::away_command::AwayCommand;
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::files::FileThreads;
use crate::actors::threads::kept::KeptThreads;
use crate::actors::threads::matcher::Matcher;
use crate::actors::threads::paging_command::PagingCommand;
use crate::actors::threads::prefetching::PrefetchPool;
use crate::actors::threads::watchdog::Watchdog;
use crate::actors::threads::{compaction, store, transfer};
use crate::actors::web::relay::Relay;
use crate::config::{self, Config, ConfigError, CopiedFiles, ReplicaConfig, Replication};
use crate::outbound::HttpClient;
use crate::{acme, machine_check, memory, panics};
use data_dir::{check_archive, open, set_aside, set_aside_state};
pub use error::ServerError;
use host_files::HostFiles;
use lineage::StoredLineage;
use listeners::{Listeners, bind};
use reload::ConfigFile;

/// The maximum number of times that a damaged state is rebuilt in one run. If it is damaged again, the replica gives up.
const REBUILDS_MAX: u32 = 3;
/// The pause before a start that found the disk full is tried again.
const DISK_FULL_PAUSE: Duration = Duration::from_secs(1);
/// How long the heartbeat thread may take to end, after serving has ended.
const ARBITER_END: Duration = Duration::from_secs(1);
const NOT_OPTIMISED: &str =
    "this build is not optimised, and needs several times the CPU; for hosting, use `cargo build --release`";

// Every request and every batch of receipts fits in a line between replicas.
const _: () = assert!(
    config::LINE_BYTES_MAX as usize + wire::limits::LINE_OVERHEAD_BYTES <= wire::limits::LINE_BYTES_MAX
        && RECEIPTS_BYTES_MAX + wire::limits::LINE_OVERHEAD_BYTES <= wire::limits::LINE_BYTES_MAX
);

/// Runs replica `id` of `config`, which was read from `file`. `join` is the internal address of a member of a running cluster, if this
/// replica is to join it. `warning` is logged once the replica can start, so that it does not distract from a failure.
pub fn run(
    file: &Path,
    config: &Config,
    id: u16,
    join: Option<&str>,
    warning: Option<String>,
    host_setup: HostSetup,
) -> Result<(), ServerError> {
    signals::outlive_log_rotation()?;
    let shortfalls = machine_check::check(config)?;
    // A supervisor warns once for all of its replicas.
    let is_supervised = matches!(host_setup.supervisor, Supervisor::Cluster | Supervisor::Demo);
    let file = ConfigFile::new(file, config, host_setup);
    let Some(replica) = config.replica(id) else {
        return Err(ServerError::NoSuchReplica {
            id,
            known: chat::comma_separated(config.replicas.iter().map(|replica| replica.id)),
        });
    };
    if join.is_some() && config.replication == Replication::PrimaryBackup {
        return Err(ServerError::Config(
            "--join is for `replication: quorum`: the members of a primary-backup cluster are fixed; start this replica \
             without --join, even on a blank disk"
                .to_owned(),
        ));
    }
    Resolver::global().load(&config.addresses_file(id));
    if let Some(warning) = config.host_warning(replica) {
        log::warn!("{warning}");
    }
    if let Some(problem) = config.oncall.watchdog_problem() {
        // The chat and the pager matter more than the watchdog, whose silence raises an alarm anyway.
        log::error!("{problem}; until then, this replica does not request the watchdog");
    }
    let access = access(config, join.is_some())?;
    let dir = config.replica_dir(id);
    let lineage = StoredLineage::read(&dir)?;
    lineage.refuse_if_succeeded(id, config, &file.host_setup)?;
    if let Some(archive) = config.archive_dir(id) {
        plainsong_storage::restrict_to_owner(&archive);
    }
    let acme = config.acme.as_ref().map(|acme| acme::start(config, acme, replica)).transpose()?;
    let is_hosted_unoptimised = cfg!(debug_assertions) && replica.exposed().is_some();
    let mut warnings =
        Vec::from_iter(warning.as_deref().into_iter().chain(is_hosted_unoptimised.then_some(NOT_OPTIMISED)));
    if !is_supervised {
        warnings.extend(shortfalls.iter().map(String::as_str));
    }
    let mut rebuilds = 0;
    let mut failed_turns = None;
    let mut is_disk_full = false;
    loop {
        // Ports first, because a process that cannot serve must not count a boot.
        let clients = Listeners::bind(replica, acme.as_ref().is_some_and(|acme| acme.certificates.is_missing()))?;
        let peers = bind(replica, replica.internal_port)?;
        let opened = match open(&dir, ReplicaId(id), &config.cluster) {
            Err(ServerError::DiskFull) => {
                if !is_disk_full {
                    is_disk_full = true;
                    log::error!("{}; until then, this replica waits with its ports closed", ServerError::DiskFull);
                }
                drop((clients, peers));
                std::thread::sleep(DISK_FULL_PAUSE);
                continue;
            }
            opened => opened?,
        };
        is_disk_full = false;
        if let Some(archive) = config.archive_dir(id) {
            check_archive(&dir, &archive);
        }
        // This must wait until the directory is locked, because any file in it means that a replica has run here.
        Resolver::global().save_to(&config.addresses_file(id));
        let given = match join {
            None => from_config::addresses(config),
            Some(contact) => known_or_joined_members(config, replica, contact, &access, &opened.recovered)?,
        };
        for warning in warnings.drain(..) {
            log::warn!("{warning}");
        }
        let failures = failed_turns.clone();
        let open = OpenReplica {
            file: &file,
            config,
            replica,
            access: &access,
            lineage: &lineage,
            acme: acme.as_ref(),
            clients,
            peers,
            join,
            given,
            failures,
        };
        let ending = open.serve(opened)?;
        lineage.store();
        lineage.refuse_if_succeeded(id, config, &file.host_setup)?;
        match ending {
            StopReason::Stopped => return Ok(()),
            StopReason::Forget => failed_turns = forget::take_turn(config, replica, failed_turns)?,
            StopReason::Restored => {
                log::error!(
                    "the other replicas recognise this data directory as an old copy: it is set aside, and this replica \
                     restarts empty and catches up from them"
                );
                set_aside(&dir, ReplicaId(id), "restored-copy")?;
            }
            StopReason::Install(snapshot) => {
                match plainsong_storage::install(&dir, ReplicaId(id), &config.cluster, &snapshot) {
                    Ok(true) => {}
                    Ok(false) => log::warn!("the snapshot is not installed: it is gone, or no longer needed"),
                    // The snapshot has filled the disk. The next start removes it, and goes on as before.
                    Err(error) if error.can_retry() => log::error!("the snapshot is not installed: {error}"),
                    Err(error) => return Err(ServerError::Storage(error.to_string())),
                }
            }
            StopReason::StateDamaged => {
                rebuilds += 1;
                if rebuilds > REBUILDS_MAX {
                    return Err(ServerError::Storage(format!(
                        "state.db was damaged {rebuilds} times in this run: this disk or memory is probably faulty"
                    )));
                }
                set_aside_state(&dir, ReplicaId(id))?;
                if rebuilds > 1 {
                    // The damaged state may have been derived from the base state.
                    BaseState::of(&dir).remove().map_err(ServerError::from_storage)?;
                }
            }
            StopReason::Removed => return Err(ServerError::Removed { id, dir }),
            StopReason::DuplicateId => return Err(ServerError::DuplicateId(id)),
            StopReason::Outdated => return Err(ServerError::from_storage(StorageError::NewerRelease)),
        }
    }
}

/// Loads the secret and the TLS settings for links. The first replica of a cluster generates the secret, unless the config has it. A
/// replica that joins needs the cluster's.
fn access(config: &Config, joins: bool) -> Result<PeerAccess, ServerError> {
    let secret = if joins { config.read_secret() } else { config.read_or_create_secret() };
    let bad = |error: ConfigError| ServerError::Config(error.to_string());
    let secret = secret.map_err(bad)?;
    if let Some(warning) = config.secret_warning(joins).map_err(bad)? {
        log::warn!("{warning}");
    }
    let access = PeerAccess::new(config, &secret);
    // Deriving the key from the secret has allocated 19 MiB.
    memory::release_to_os();
    Ok(access)
}

/// The addresses of all members, for a replica that was started with `--join`. If its own log says that it votes, it does not ask before
/// it serves, because its cluster may need its vote.
fn known_or_joined_members(
    config: &Config,
    replica: &ReplicaConfig,
    contact: &str,
    access: &PeerAccess,
    recovered: &Recovered,
) -> Result<Addresses, ServerError> {
    let me = recovered.me;
    let at = from_config::address(config, replica);
    let membership = recovered.memberships.last().map(|(_, membership)| membership);
    if membership.is_some_and(|m| m.votes(me)) {
        return Ok(from_config::addresses(config));
    }
    log::info!("replica {me} asks {contact} to join the cluster");
    let cluster = recovered.cluster.or(recovered.record.as_ref().map(|record| record.cluster));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|source| ServerError::System { what: "cannot start a runtime", source })?;
    let asking = joining::ask_to_join(contact, access, (me, &at), cluster);
    runtime.block_on(asking).map_err(|why| ServerError::JoinRefused(why.to_string()))
}

/// A replica whose ports are open.
struct OpenReplica<'a> {
    file: &'a ConfigFile<'a>,
    config: &'a Config,
    replica: &'a ReplicaConfig,
    access: &'a PeerAccess,
    lineage: &'a Arc<StoredLineage>,
    acme: Option<&'a AutomaticCertificate>,
    clients: Listeners,
    peers: TcpListener,
    join: Option<&'a str>,
    given: Addresses,
    /// The turns to forget that have failed in a row.
    failures: Option<FailedTurns>,
}

struct Running {
    replicator: Addr<Replicator>,
    heartbeat_arbiter: Arbiter,
    client_ports: ClientPorts,
    relay: Rc<Relay>,
    connection_settings: watch::Sender<ConnectionSettings>,
    ending: oneshot::Receiver<StopReason>,
    shared: Arc<Shared>,
    threads: Vec<std::thread::JoinHandle<()>>,
}

impl OpenReplica<'_> {
    /// Serves until the replica stops, and holds the lock on the data directory meanwhile.
    fn serve(self, opened: Opened) -> Result<StopReason, ServerError> {
        let Opened { dir, log, state, recovered } = opened;
        let system = System::new();
        let file = self.file;
        let acme = self.acme;
        let ended = system.block_on(async {
            // Before the replica starts, so that no signal is lost meanwhile.
            let mut signals = signals::Signals::new()?;
            let mut running = self.start(log, state, &recovered)?;
            // The runtime polls this future after every message. What is in `FuturesUnordered` is polled only when it was woken.
            let ending =
                FuturesUnordered::from_iter([signals::wait(&mut signals, &mut running, file, acme)]).next().await;
            let ending = ending.expect("one future, one result")?;
            running.client_ports.close();
            if matches!(ending, StopReason::Stopped | StopReason::Forget | StopReason::Install(_)) {
                running.relay.finish().await;
            }
            running.heartbeat_arbiter.stop();
            System::current().stop();
            Ok((ending, signals, running.heartbeat_arbiter, running.threads))
        });
        let (ending, mut signals, heartbeat_arbiter, threads) = ended?;
        join_within(heartbeat_arbiter, ARBITER_END);
        system.run().map_err(|source| ServerError::System { what: "cannot stop the actors", source })?;
        crate::actors::session::reset_scheduler();
        for thread in threads {
            // A panic has aborted the process already.
            let _ = thread.join();
        }
        drop(dir);
        // A signal can arrive after the replica has decided to restart.
        let restarts = matches!(ending, StopReason::Forget | StopReason::Install(_));
        Ok(if restarts && signals.is_stop_requested() { StopReason::Stopped } else { ending })
    }

    fn start(self, log: LogStore, state: StateStore, recovered: &Recovered) -> Result<Running, ServerError> {
        let system = |what| move |source| ServerError::System { what, source };
        let config = self.config;
        let me = recovered.me;
        let random = || getrandom::u64().map_err(|_| ServerError::Config("no random numbers are available".into()));
        let ids: Vec<ReplicaId> = config.replicas.iter().map(|r| ReplicaId(r.id)).collect();
        let run = Run { boot: recovered.boot, nonce: random()? as u32 };
        let fresh_cluster = ClusterId(random()?);
        let joins = self.join.is_some();
        let addresses = self.given.addresses.clone();
        let config_digest = from_config::config_digest(config);
        let reads = Formats::for_this_process().newest;
        let settings = Settings { run, ids, addresses, config_digest, joins, fresh_cluster, reads };
        let mode = from_config::mode(config);
        if let Some(founded) = recovered.record.as_ref().map(|record| record.mode).filter(|founded| *founded != mode) {
            let word = mode_name(founded);
            return Err(ServerError::Config(format!(
                "this data directory belongs to a cluster that was founded with `replication: {word}`: write that in the config, \
                 because the mode of a cluster cannot change"
            )));
        }
        let node = Core::new(mode, recovered, settings);
        log::info!(
            "release {RELEASE}: replica {me}, boot {}, log up to {}, state at {}",
            run.boot,
            recovered.last,
            recovered.applied
        );

        let formats = Formats::for_this_process();
        let allowed = state.format();
        let introduction = Introduction { reads: formats.newest, uses: allowed, ..node.introduction() };
        let shared = Arc::new(Shared::new(introduction));
        panics::set_panic_context({
            let shared = Arc::clone(&shared);
            move || {
                let term = shared.term.load(Ordering::Relaxed);
                let commit = shared.commit.load(Ordering::Relaxed);
                format!("replica {me}, boot {}, term {term}, committed {commit}", run.boot)
            }
        });
        let identity =
            Identity { access: self.access.clone(), shared: Arc::clone(&shared), lineage: self.lineage.known.clone() };
        let keep = from_config::keep(&config.log);
        let replicator = Replicator::new(
            ReplicaSettings {
                me,
                boot: recovered.boot,
                request_timeout: config.request_timeout(),
                election_timeout_max: config.election_timeout_max(),
                quota: from_config::quota(config),
                expiry_pace: ExpiryPace::USUAL,
                keep,
                forgetting: forget::settings(config, me, &log, &state, self.failures.clone()),
                given: self.given.clone(),
                joins,
                avoided: from_config::avoided(config),
                away: from_config::away(config),
                push: from_config::push(config),
                paging: config.oncall.setup(),
                ntfy_url: config.oncall.ntfy().map(|ntfy| ntfy.url).unwrap_or_default(),
                watchdog: config.oncall.watchdog().map(|(_, interval)| interval),
                is_in_container: crate::config::is_in_image(),
                host_setup: Arc::clone(&self.file.host_setup),
                cluster_room: config.oncall.cluster_room_name(),
                formats,
                allowed,
            },
            node,
            Arc::clone(&shared),
        )
        .start();
        let events = || ActorSender::to(&replicator);
        events().do_send(self.file.signup_detail());
        events().do_send(self.file.status_detail());
        let host_files = HostFiles {
            config_file: self.file.path.to_owned(),
            replica_dir: config.replica_dir(me.id.0),
            archive_dir: config.archive_dir(me.id.0),
            log_check: Default::default(),
            copied: CopiedFiles::new(config),
            other_backups: Default::default(),
            can_ring: config.oncall.can_ring(),
        };
        actix_rt::spawn(host_files.report(events()));
        let no_thread = system("cannot start a thread");
        let no_reader = |error: StorageError| ServerError::Storage(error.to_string());
        let index = state.index().map_err(no_reader)?;
        let names = state.names_reader().map_err(no_reader)?;
        let prefetcher = state.prefetcher().map_err(no_reader)?;
        // A damaged entry only makes the state seem older.
        let last_entry = (recovered.last > recovered.base.index).then(|| log.read(recovered.last, recovered.last, 1));
        let last_entry = last_entry.and_then(Result::ok).unwrap_or_default();
        let dir = config.replica_dir(me.id.0);
        let reserve = Reserve::of(&dir);
        reserve.release_on_sigbus();
        let (space, space_thread) = DiskSpace::start(reserve, events()).map_err(no_thread)?;
        let log = store::start_log(log, space.clone(), events()).map_err(no_thread)?;
        let (matcher, matcher_thread) =
            Matcher::start(names, index, config.accounts.require_password, events()).map_err(no_thread)?;
        let (state, state_thread) =
            store::start_state(state, me, recovered.boot, space, Some(matcher.clone()), events()).map_err(no_thread)?;
        let transfer = transfer::start(dir.clone(), me, config.cluster.clone(), events()).map_err(no_thread)?;
        let (files, file_threads) = FileThreads::start(&dir, events()).map_err(no_thread)?;
        let away_command = from_config::away(config).map(|_| AwayCommand::start(&config.away.command, events()));
        let web_url = config.paging_web_url(self.replica);
        let services = config.oncall.services();
        let authorities = config
            .own_authorities()
            .inspect_err(|error| log::warn!("`tls.ca` is ignored: {error}"))
            .unwrap_or_default();
        let client = HttpClient::from_env(authorities.clone());
        actix_rt::spawn(ask_at_web_ports(identity.clone(), from_config::addresses(config).addresses, client));
        actix_rt::spawn(Arc::clone(self.lineage).keep_current(Arc::clone(&shared), events()));
        let phones = (!services.is_empty())
            .then(|| PhoneCaller::start(services, web_url.clone(), authorities.clone(), events()));
        let last_entry = chat::Millis(last_entry.first().map_or(recovered.base.time, |entry| entry.time));
        let (kept, kept_thread) =
            KeptThreads::start(&dir, last_entry, identity.clone(), authorities.clone(), events()).map_err(no_thread)?;
        let paging_command = config.oncall.program().map(|program| PagingCommand::start(program, web_url, events()));
        let hosts = from_config::push_hosts(config);
        let contact = config.push_contact().unwrap_or_default();
        let pusher = from_config::push(config).map(|_| Pusher::start(hosts, contact, events()));
        let archive = config.archive_dir(me.id.0);
        // The thread also creates the base state that a log needs after it was cut by a snapshot or a turn to forget.
        let needs_base_state = keep.has_limit() || recovered.base.index.0 > 0;
        let compaction = needs_base_state.then(|| compaction::start(dir, archive, events()));
        let compaction = compaction.transpose().map_err(no_thread)?;

        // Another thread, so that no flood from sessions or peers can delay heartbeats.
        let heartbeat_arbiter = Arbiter::new();
        let timers = ElectionTimers::new(me.id, config.election_timeout_min(), config.election_timeout_max());
        let timers = timers.avoiding(from_config::avoided(config));
        let to = events();
        let election = Election::start_in_arbiter(&heartbeat_arbiter.handle(), |_| Election::new(timers, to));
        let liveness = Liveness::new(me.id, config.silence_max());
        let interval = config.heartbeat_interval();
        let prober = identity.clone();
        let to = events();
        let elections = ActorSender::to(&election);
        let heartbeat = Heartbeat::start_in_arbiter(&heartbeat_arbiter.handle(), move |_| {
            Heartbeat::new(liveness, interval, prober, to, elections)
        });

        let (ending_tx, ending) = oneshot::channel();
        replicator.do_send(ActionTargets {
            log: log.jobs,
            state,
            prefetching: PrefetchPool::new(prefetcher, events()),
            transfer: transfer.jobs,
            files: files.clone(),
            away_command: away_command.transpose().map_err(no_thread)?,
            paging_command: paging_command.transpose().map_err(no_thread)?,
            watchdog: config
                .oncall
                .watchdog()
                .map(|(url, _)| Watchdog::start(url, authorities, events()))
                .transpose()
                .map_err(no_thread)?,
            kept,
            phones: phones.transpose().map_err(no_thread)?,
            pusher: pusher.transpose().map_err(no_thread)?,
            compaction: compaction.as_ref().map(|compaction| compaction.jobs.clone()),
            heartbeat: ActorSender::to(&heartbeat),
            election: ActorSender::to(&election),
            ending: ending_tx,
        });
        actix_rt::spawn(dial_all_members(
            identity.clone(),
            me.id,
            replicator.clone().recipient(),
            heartbeat.clone().recipient(),
            heartbeat_arbiter.handle(),
        ));
        let at = from_config::address(config, self.replica);
        let contact = self.join.map(str::to_owned);
        actix_rt::spawn(joining::request_address_update(identity.clone(), (me, at), contact, events()));
        actix_rt::spawn(joining::warn_of_outdated_config(identity.clone()));
        let internal =
            self.peers.try_clone().and_then(tokio::net::TcpListener::from_std).map_err(system("cannot listen"))?;
        let (client_ports, connection_settings, relay) =
            self.open_listeners(&replicator, matcher, files.clone(), &identity)?;
        actix_rt::spawn(peer_listener::listen(
            internal,
            identity,
            PeerRecipients {
                data: replicator.clone().recipient(),
                heartbeat: heartbeat.recipient(),
                questions: replicator.clone().recipient(),
                events: ActorSender::to(&replicator),
                files,
                relay: relay.handler(),
            },
        ));

        actix_rt::spawn(ready::report(replicator.clone().recipient()));
        let mut threads = vec![log.thread, state_thread, matcher_thread, transfer.thread, space_thread, kept_thread];
        threads.extend(file_threads);
        if let Some(compaction) = compaction {
            threads.push(compaction.thread);
        }
        Ok(Running { replicator, heartbeat_arbiter, client_ports, relay, connection_settings, ending, shared, threads })
    }
}

/// Waits for the arbiter's thread, but no longer than `limit`.
fn join_within(arbiter: Arbiter, limit: Duration) {
    let (done, ended) = std::sync::mpsc::channel();
    // A panic has aborted the process already, so neither result matters.
    std::thread::spawn(move || done.send(arbiter.join()).is_ok());
    let _ = ended.recv_timeout(limit);
}
