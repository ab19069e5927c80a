//! What all drills share: a cluster, a background writer, marks for faults and repairs, and the final verdict. The verdict takes the
//! clients' view: everything that was acknowledged is read back from every running replica, and compared.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::enclosure::{fill_disk, limit, mount_small_disk, mount_with_quotas, use_up_quota};
use super::judge::{Verdict, judge, longest_gap};
use super::load::{ACK_WAIT, Load, Sent, Written, number};
use super::network::Network;
use super::picture::{Mark, MarkKind, Point, Timeline};
use super::report::Report;
use super::sites::Sites;
use super::thin_disk::ThinDisk;
use super::{Cluster, ClusterOptions, DrillError, Host, KeyedWriter, LineClient, Msg, Needs};
use super::{pass, read_mailbox, wait_until};

/// The account from which the background writer sends messages throughout a drill.
pub const WRITER: &str = "writer";
/// The account that receives the background writer's messages. They are read back to detect loss, duplication and reordering.
pub const READER: &str = "reader";
/// The number of messages that drills let the background writer send between two faults.
pub const BETWEEN: usize = 25;
/// The time limit for all replicas to be up and vote again after the last repair, even if one starts blank.
const RECOVERY_WAIT: Duration = Duration::from_secs(90);
/// The time limit for reading a mailbox at a repaired replica.
const READ_WAIT: Duration = Duration::from_secs(60);
/// The config key of the extra port that replicas with small disks get.
pub const WEB: &str = "web_port";
/// The size of a small disk. It is more than any drill writes, so that it is full only when the drill fills it.
const SMALL_DISK_MEGABYTES: u64 = 96;

/// How to run a drill.
#[derive(Clone, Debug)]
pub struct Options {
    /// The minimum number of messages that the background writer sends.
    pub messages: usize,
    /// How long a process pause or a network partition lasts, in the drills that have one.
    pub lasting: Duration,
    /// The seed for the drill's random choices.
    pub seed: u64,
    /// Whether to run fewer rounds with generous time limits, in the drills that support it.
    pub short: bool,
    /// Leave the replicas' data and logs in place, and say where.
    pub keep: bool,
    /// Whether this process already runs in the enclosure.
    pub enclosed: bool,
}

/// A running drill: the cluster, the background writer, and the observations so far.
#[derive(Debug)]
pub struct DrillRun {
    /// The replicas.
    pub cluster: Cluster,
    /// The replicas' virtual network, for the drills that cut links.
    pub network: Option<Network>,
    /// The simulated wide-area network, for the drills that put the replicas at distant sites.
    pub sites: Option<Sites>,
    /// The options with which the drill was started.
    pub options: Options,
    needs: Needs,
    /// The last known leader.
    leader: u16,
    load: Option<Load>,
    /// The writer's record, which is empty until the writer has ended.
    written: Written,
    began: Instant,
    marks: Vec<Mark>,
    recoveries: Vec<Duration>,
    readings: Vec<Vec<String>>,
    others: Verdict,
    report: Report,
}

impl DrillRun {
    /// Starts the replicas, and the background writer that keeps sending messages through followers.
    pub fn open(binary: &Path, drill: &super::Drill, options: &Options) -> Result<Self, DrillError> {
        let network = match drill.needs {
            Needs::Network | Needs::Sites(_) => Some(Network::make(drill.replicas)?),
            Needs::NetworkIfPermitted if options.enclosed => Some(Network::make(drill.replicas)?),
            Needs::NetworkIfPermitted | Needs::Nothing | Needs::SmallDisks | Needs::Quotas | Needs::ThinDisk => None,
        };
        let sites = match (drill.needs, &network) {
            (Needs::Sites(round_trips), Some(network)) => Some(Sites::create(network, round_trips, options.seed)?),
            _ => None,
        };
        let mut cluster = start_cluster(binary, drill, network.as_ref())?;
        if options.keep {
            let dir = cluster.keep_files().display();
            eprintln!("plainsong: the replicas' files are kept in {dir}");
        }
        let leader = cluster.await_leader()?;
        create_accounts(&cluster, leader, &[WRITER, READER])?;
        let mut through = followers(&cluster, leader);
        if through.is_empty() {
            through.push(leader);
        }
        let route = cluster.addresses(&through);
        let began = Instant::now();
        Ok(Self {
            load: Some(Load::start(KeyedWriter::new(WRITER, READER, route), drill.pace, options.messages)),
            cluster,
            network,
            sites,
            options: options.clone(),
            needs: drill.needs,
            leader,
            written: Written::default(),
            began,
            marks: Vec::new(),
            recoveries: Vec::new(),
            readings: Vec::new(),
            others: Verdict::default(),
            report: Report { name: drill.name.to_owned(), ..Report::default() },
        })
    }

    /// Waits for a leader. Returns it and the running followers, the highest id first, because the lowest is the likeliest to lead next.
    pub fn roles(&mut self) -> Result<(u16, Vec<u16>), DrillError> {
        self.leader = self.cluster.await_leader()?;
        Ok((self.leader, followers(&self.cluster, self.leader)))
    }

    /// Returns the same as [`DrillRun::roles`], and makes the background writer send through the followers from its next message on.
    pub fn route_through_followers(&mut self) -> Result<(u16, Vec<u16>), DrillError> {
        self.roles().inspect(|(_, followers)| self.route(followers))
    }

    /// Chooses a follower to inject a fault into. From its next message on, the background writer sends through the other followers.
    pub fn choose_victim(&mut self) -> Result<u16, DrillError> {
        let (_, followers) = self.roles()?;
        self.route(&followers[1..]);
        Ok(followers[0])
    }

    /// Waits until `more` further messages of the background writer have been acknowledged.
    pub fn await_acks(&self, more: usize) -> Result<(), DrillError> {
        self.load().await_acks(more)
    }

    /// Returns how many of the background writer's messages have been acknowledged.
    pub fn acked(&self) -> usize {
        self.load().acked()
    }

    /// Returns how often the background writer got a `retry` reply, or lost its connection.
    pub fn refusals(&self) -> usize {
        self.load().refusals()
    }

    /// Makes the background writer send through these replicas from its next message on. It uses one of them, and moves to the next when
    /// that fails.
    pub fn route(&self, through: &[u16]) {
        self.load().redirect(self.cluster.addresses(through));
    }

    /// Records a fault on the timeline, and sends SIGKILL to all these replicas at once.
    pub fn kill(&mut self, ids: &[u16]) -> Result<(), DrillError> {
        let leader = if ids.contains(&self.leader) { format!(" (leader {})", self.leader) } else { String::new() };
        self.mark_fault(&format!("kill -9 {}{leader}", listed(ids))).kill_all(ids)
    }

    /// Starts these replicas one after the other, each once the previous one accepts clients.
    pub fn start(&mut self, ids: &[u16]) -> Result<(), DrillError> {
        let cluster = self.heal(&format!("start {}", listed(ids)));
        ids.iter().try_for_each(|&id| cluster.restart(id))
    }

    /// Starts these replicas, and waits until every replica is up and votes.
    pub fn restart_and_recover(&mut self, ids: &[u16]) -> Result<(), DrillError> {
        self.start(ids)?;
        self.recover()
    }

    /// Kills a replica, and deletes its data.
    pub fn wipe(&mut self, id: u16) -> Result<(), DrillError> {
        self.kill(&[id])?;
        self.cluster.empty(id)
    }

    /// Records a fault on the timeline, and returns the cluster so that the caller can inject it. The report gives the longest time without
    /// an acknowledged message between now and the next fault.
    pub fn mark_fault(&mut self, label: &str) -> &mut Cluster {
        self.mark(MarkKind::Hit, label)
    }

    /// Records a repair on the timeline, and returns the cluster so that the caller can carry it out.
    pub fn heal(&mut self, label: &str) -> &mut Cluster {
        self.mark(MarkKind::Heal, label)
    }

    /// Records a fault on the timeline, and drops all packets in these directions. Each is a pair of source hosts and destination hosts.
    pub fn cut(&mut self, label: &str, directions: &[(&[u16], &[u16])]) -> Result<(), DrillError> {
        self.mark_fault(label);
        directions.iter().try_for_each(|(from, to)| self.network().cut(from, to))
    }

    /// Returns the virtual network of a drill that has asked for one.
    ///
    /// # Panics
    /// If the drill has not.
    pub fn network(&mut self) -> &mut Network {
        self.network.as_mut().expect("a drill that cuts has asked for a network")
    }

    /// Restores all network links that were cut, and records the repair on the timeline.
    pub fn join(&mut self) -> Result<(), DrillError> {
        self.heal("links back");
        self.network().heal()
    }

    /// Fills a replica's small disk, or uses up its quota; [`DrillRun::free`] undoes it.
    pub fn fill(&mut self, id: u16) -> Result<(), DrillError> {
        match self.needs {
            Needs::Quotas => use_up_quota(&self.cluster.data_dir(id)),
            _ => fill_disk(&self.ballast(id), 0),
        }
    }

    /// Fills a replica's small disk, except for about `left` bytes.
    pub fn fill_but(&mut self, id: u16, left: u64) -> Result<(), DrillError> {
        fill_disk(&self.ballast(id), left)
    }

    /// Frees the space on these replicas' disks that the drill has filled.
    pub fn free(&mut self, ids: &[u16]) -> Result<(), DrillError> {
        self.heal("space again");
        ids.iter().try_for_each(|&id| match self.needs {
            Needs::Quotas => limit(&self.cluster.data_dir(id), SMALL_DISK_MEGABYTES << 20),
            _ => std::fs::remove_file(self.ballast(id)).map_err(DrillError::io("remove the ballast")),
        })
    }

    fn ballast(&self, id: u16) -> PathBuf {
        self.cluster.data_dir(id).join("ballast")
    }

    /// Waits until every replica is up and votes, and records the time since the last fault or repair.
    pub fn recover(&mut self) -> Result<(), DrillError> {
        self.show_progress("waiting until every replica votes");
        let what = "every replica is up and votes again";
        self.cluster.await_state_within(what, RECOVERY_WAIT, super::Status::is_whole)?;
        let since = self.began + self.marks.last().map_or(Duration::ZERO, |mark| mark.at);
        self.recoveries.push(since.elapsed());
        Ok(())
    }

    /// Sleeps for `time`, for example to let an injected fault last that long.
    pub fn last(&self, time: Duration) {
        self.show_progress(&format!("for {time:.1?}"));
        pass(time);
    }

    /// Adds a measurement or observation to the one-line report, as `name=value`.
    pub fn add_fact(&mut self, name: &str, value: impl ToString) {
        self.report.facts.push((name.to_owned(), value.to_string()));
    }

    /// Fails the drill with the reason `otherwise`, unless `kept` is true.
    pub fn check(&mut self, kept: bool, otherwise: &str) {
        if !kept && !self.report.broken.iter().any(|why| why == otherwise) {
            self.report.broken.push(otherwise.to_owned());
        }
    }

    /// Records messages that the drill itself has read from the receiving account. The verdict then uses them, and does not read that
    /// account's remaining messages from the replicas.
    pub fn record_reading(&mut self, messages: Vec<Msg>) {
        self.readings.push(messages.into_iter().map(|message| message.text).collect());
    }

    /// Adds the counts of lost, duplicated and reordered messages of senders other than the background writer to the report.
    pub fn judge_also(&mut self, verdict: Verdict) {
        self.others = self.others.plus(verdict);
    }

    /// Stops the background writer after a further message. Returns how many messages it has tried to send.
    pub fn stop_writer(&mut self) -> usize {
        if let Some(load) = self.load.take() {
            self.written = load.finish();
        }
        self.written.attempted.len()
    }

    /// Prints a line of progress, if standard error is a terminal.
    pub fn show_progress(&self, text: &str) {
        if std::io::stderr().is_terminal() {
            eprintln!("{}: {:6.1} s  {text}", self.report.name, self.began.elapsed().as_secs_f64());
        }
    }

    /// Stops the background writer, reads its messages back, and returns the drill's report and timeline.
    pub fn close(mut self) -> Result<(Report, Timeline), DrillError> {
        self.stop_writer();
        if self.readings.is_empty() {
            for id in self.cluster.running() {
                self.record_reading(read_at(&self.cluster, id, READER)?);
            }
        }
        let began = self.began;
        let written = self.written;
        let verdicts = self.readings.iter().map(|read| judge(&written.attempted, written.acknowledged(), read));
        let verdict = verdicts.reduce(Verdict::worse);
        let mut report = self.report;
        report.verdict = verdict.unwrap_or_default().plus(self.others);
        if verdict.is_none() {
            report.broken.push("no replica is running, so the messages cannot be read back".to_owned());
        }
        if let Some(error) = &written.gave_up {
            report.broken.push(format!("the writer gave up: {error}"));
        }
        report.gaps = gaps(began, &written, &self.marks);
        if !self.recoveries.is_empty() {
            let times: Vec<String> = self.recoveries.iter().map(|time| time.as_millis().to_string()).collect();
            report.facts.insert(0, ("recovered_ms".to_owned(), times.join(",")));
        }
        if !report.passes() {
            eprintln!("{}", self.cluster.log_tails());
        }
        let point = |sent: &Sent| Point { at: sent.began - began, took: sent.acked - sent.began };
        Ok((report, Timeline { points: written.sent.iter().map(point).collect(), marks: self.marks }))
    }

    fn load(&self) -> &Load {
        self.load.as_ref().expect("a drill asks for progress while the writer writes")
    }

    fn mark(&mut self, kind: MarkKind, label: &str) -> &mut Cluster {
        self.show_progress(label);
        self.marks.push(Mark { at: self.began.elapsed(), kind, label: label.to_owned() });
        &mut self.cluster
    }
}

fn start_cluster(binary: &Path, drill: &super::Drill, network: Option<&Network>) -> Result<Cluster, DrillError> {
    let hosts = network.map_or_else(|| Host::loopback(drill.replicas), Network::hosts);
    let options = ClusterOptions {
        replicas: drill.replicas,
        // Off loopback replicas must share a secret.
        extra: format!("{}\n{}", if network.is_some() { "secret: known-to-the-drill" } else { "" }, drill.config),
    };
    Cluster::start_on(binary, &options, &hosts, |cluster| {
        provide(cluster, drill.needs)?;
        (drill.prepare)(cluster)
    })
}

/// Sets up the disks or host names that a drill needs, before its replicas start.
fn provide(cluster: &Cluster, needs: Needs) -> Result<(), DrillError> {
    match needs {
        Needs::SmallDisks => {
            cluster.add_ports(WEB)?;
            let mut ids = cluster.ids().into_iter();
            ids.try_for_each(|id| mount_small_disk(&cluster.data_dir(id), SMALL_DISK_MEGABYTES))
        }
        Needs::Quotas => {
            let folders: Vec<_> = cluster.ids().into_iter().map(|id| cluster.data_dir(id)).collect();
            mount_with_quotas(cluster.dir(), &folders, SMALL_DISK_MEGABYTES << 20)
        }
        Needs::Sites(_) => Sites::configure(cluster),
        Needs::ThinDisk => ThinDisk::of(cluster.dir()).make(),
        Needs::Nothing | Needs::Network | Needs::NetworkIfPermitted => Ok(()),
    }
}

/// Creates accounts without passwords through the replica `at`, many at a time.
pub fn create_accounts(cluster: &Cluster, at: u16, names: &[impl AsRef<str>]) -> Result<(), DrillError> {
    cluster.connect(at, ACK_WAIT)?.request_all(names.iter().map(|name| format!("1|{}", name.as_ref()))).map(drop)
}

fn followers(cluster: &Cluster, leader: u16) -> Vec<u16> {
    cluster.running().into_iter().rev().filter(|&id| id != leader).collect()
}

fn listed(ids: &[u16]) -> String {
    ids.iter().map(u16::to_string).collect::<Vec<_>>().join(", ")
}

/// Reads an account's undelivered messages at replica `id`, and retries until that replica serves.
pub fn read_at(cluster: &Cluster, id: u16, account: &str) -> Result<Vec<Msg>, DrillError> {
    let mut last = None;
    let read = wait_until("a replica serves the mailbox", READ_WAIT, || {
        read_mailbox(cluster.address(id), account).map_err(|error| last = Some(error)).ok()
    });
    read.map_err(|timeout| last.unwrap_or(timeout))
}

/// Returns the longest time without an acknowledgement from each fault to the next, or over the whole run if there was no fault.
fn gaps(began: Instant, written: &Written, marks: &[Mark]) -> Vec<Option<Duration>> {
    let acks: Vec<Instant> = written.sent.iter().map(|sent| sent.acked).collect();
    let (Some(&first), Some(&last)) = (acks.first(), acks.last()) else {
        return vec![None];
    };
    let mut hits: Vec<_> = marks.iter().filter(|mark| mark.kind == MarkKind::Hit).map(|mark| began + mark.at).collect();
    if hits.is_empty() {
        hits.push(first);
    }
    let ends = hits.iter().skip(1).copied().chain([last]);
    hits.iter().zip(ends).map(|(&from, until)| longest_gap(&acks, from, until)).collect()
}

/// A connection that repeatedly reads the messages that the background writer has sent, to check that no read is stale.
#[derive(Debug)]
pub struct Probe {
    client: LineClient,
    asked_after: usize,
}

impl Probe {
    /// Logs in to the receiving account at replica `id`, in manual mode, in which reading a message does not mark it as delivered.
    pub fn open(cluster: &Cluster, id: u16) -> Result<Self, DrillError> {
        Ok(Self { client: LineClient::visit(cluster.address(id), READER, ACK_WAIT)?, asked_after: 0 })
    }

    /// Requests the receiving account's messages, without waiting for the reply. The reply must contain every message that was acknowledged
    /// before this call.
    pub fn ask(&mut self, stage: &DrillRun) -> Result<(), DrillError> {
        self.asked_after = stage.acked();
        self.client.send("6|")
    }

    /// Waits for the reply to `ask`, and adds the result to the report under the name `fact`. Returns whether the read was served. A
    /// refusal is allowed, but an answer that lacks acknowledged messages fails the drill.
    pub fn answer(&mut self, stage: &mut DrillRun, fact: &str) -> Result<bool, DrillError> {
        let reply = self.client.reply()?;
        if let Some(rest) = reply.last.strip_prefix("retry|") {
            stage.add_fact(fact, rest.split('|').next().unwrap_or_default());
            return Ok(false);
        }
        let asked_after = self.asked_after;
        // What was pushed meanwhile is not acked, and stands in the reply as well.
        self.client.pushes_so_far();
        let shown = reply
            .messages()?
            .into_iter()
            .filter(|message| number(&message.text).is_some_and(|number| number <= asked_after));
        let missing = asked_after.saturating_sub(shown.count());
        stage.add_fact(fact, if missing == 0 { "fresh" } else { "stale" });
        stage.check(missing == 0, &format!("{fact}: {missing} acknowledged messages were not there"));
        Ok(true)
    }
}
