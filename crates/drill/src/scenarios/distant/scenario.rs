//! What the drills with distant sites share: a writer at each site, the choice of the leader, and the check of time limits.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::host::{self, Outcome, SAMPLE_INTERVAL, account, at_all_sites};
use crate::judge::{Verdict, judge_each};
use crate::load::ACK_WAIT;
use crate::sites::{SITES, Sites};
use crate::stage::{DrillRun, create_accounts, read_at};
use crate::{DrillError, KeyedWriter, STATUS_WAIT, pass, wait_until};

/// The account that receives the messages sent from each site.
pub const RECIPIENT: &str = "recipient";
/// The short form allows this many times the time of the full form.
const SHORT_FORM_SLACK: u32 = 3;
/// `plainsong send` must succeed within this time, whichever link is cut.
const SEND_LIMIT: Duration = Duration::from_secs(5);

/// The texts that one site has sent to [`RECIPIENT`], in order.
#[derive(Debug, Default)]
struct Journal {
    attempted: Vec<String>,
    acknowledged: Vec<String>,
}

/// A running drill whose replicas are at three distant sites.
#[derive(Debug)]
pub struct Scenario<'a> {
    /// The underlying run, with its cluster, writer and report.
    pub stage: &'a mut DrillRun,
    journals: BTreeMap<u16, Journal>,
    writers: BTreeMap<u16, KeyedWriter>,
}

impl<'a> Scenario<'a> {
    /// Runs `steps` with replica 1 as the leader. Then checks at every replica that no message sent from any site was lost, duplicated or
    /// reordered.
    pub fn run(
        stage: &'a mut DrillRun,
        steps: impl FnOnce(&mut Self) -> Result<(), DrillError>,
    ) -> Result<(), DrillError> {
        let mut scenario = Self { stage, journals: BTreeMap::new(), writers: BTreeMap::new() };
        scenario.move_leader(1)?;
        let mut accounts = SITES.map(account).to_vec();
        accounts.push(RECIPIENT.to_owned());
        create_accounts(&scenario.stage.cluster, 1, &accounts)?;
        scenario.stage.route(&SITES);
        // The figures so far help to explain a step that fails, so they stay in the report.
        if let Err(error) = steps(&mut scenario) {
            scenario.stage.check(false, &error.to_string());
        }
        scenario.sites().set_loss(0.0);
        scenario.judge()
    }

    /// Returns the simulated wide-area network between the replicas.
    pub fn sites(&self) -> &Sites {
        self.stage.sites.as_ref().expect("the drill has asked for sites")
    }

    /// Returns `short` if the drill was started with `--short`, and `full` otherwise.
    pub fn by_form<T>(&self, short: T, full: T) -> T {
        if self.stage.options.short { short } else { full }
    }

    /// Returns the time limit for an operation that should finish within `promised`: that time, or a multiple of it with `--short`.
    pub fn allowed(&self, promised: Duration) -> Duration {
        promised * self.by_form(SHORT_FORM_SLACK, 1)
    }

    /// Fails the drill if `took` is longer than `promised`, or than a multiple of it with `--short`. `what` names the operation in the
    /// report.
    pub fn check_time(&mut self, what: &str, took: Duration, promised: Duration) {
        let allowed = self.allowed(promised);
        self.stage.check(took <= allowed, &format!("{what} took {took:.1?}, more than {allowed:.1?}"));
    }

    /// Fails the drill unless these commands succeeded within `promised`, or a multiple of it with `--short`. Reports their times under
    /// `name`.
    pub fn check_commands(&mut self, name: &str, outcomes: &[Outcome], promised: Duration) {
        for outcome in outcomes {
            if outcome.code == Some(0) {
                self.check_time(&outcome.description, outcome.took, promised);
            } else {
                self.stage.check(false, &outcome.to_string());
            }
        }
        self.report_times(name, &outcomes.iter().map(|outcome| outcome.took).collect::<Vec<_>>());
    }

    /// Fails the drill if there was an election after `term`.
    pub fn check_no_election(&mut self, term: u64, during: &str) -> Result<(), DrillError> {
        let new_terms = self.term()? - term;
        self.stage.check(new_terms == 0, &format!("{new_terms} new terms began during {during}"));
        Ok(())
    }

    /// Adds these times to the one-line report under `name`, in milliseconds.
    pub fn report_times(&mut self, name: &str, times: &[Duration]) {
        let times: Vec<String> = times.iter().map(|time| time.as_millis().to_string()).collect();
        self.stage.add_fact(name, times.join(","));
    }

    /// Returns the highest term of the running replicas.
    pub fn term(&self) -> Result<u64, DrillError> {
        let cluster = &self.stage.cluster;
        cluster.running().into_iter().try_fold(0, |term, id| Ok(cluster.status(id)?.term.max(term)))
    }

    /// Waits until the replicas with the ids in `sites` agree that one of `candidates` leads.
    pub fn await_leader(&self, sites: &[u16], candidates: &[u16], timeout: Duration) -> Result<(), DrillError> {
        let leader_at = |site: u16| self.stage.cluster.status(site).ok()?.leader;
        wait_until(&format!("the replicas {sites:?} follow one of {candidates:?}"), timeout, || {
            let leader = leader_at(sites[0]).filter(|leader| candidates.contains(leader));
            if leader.is_some() && sites.iter().all(|&site| leader_at(site) == leader) {
                return Some(());
            }
            pass(SAMPLE_INTERVAL);
            None
        })
    }

    /// Makes a replica the leader, with as many attempts as it takes.
    pub fn move_leader(&mut self, to: u16) -> Result<(), DrillError> {
        let cluster = &self.stage.cluster;
        wait_until(&format!("replica {to} takes over"), STATUS_WAIT, || match cluster.await_leader() {
            Ok(leader) if leader == to => Some(Ok(())),
            Ok(leader) => host::run(cluster, leader, &format!("leader --to {to}")).err().map(Err),
            Err(error) => Some(Err(error)),
        })??;
        self.stage.cluster.await_whole()
    }

    /// Waits until `plainsong status --check`, run on the host of replica `site`, exits with 0.
    pub fn await_healthy(&self, site: u16) -> Result<(), DrillError> {
        let outcome =
            host::run_until(&self.stage.cluster, site, "status --check", STATUS_WAIT, |it| it.code == Some(0))?;
        match outcome.code {
            Some(0) => Ok(()),
            _ => Err(DrillError::Refused { request: outcome.description, answer: outcome.output }),
        }
    }

    /// Returns a unique text for the next message sent from a site, and records the attempt. The text has no spaces, and can serve as an
    /// idempotency key.
    pub fn next_text(&mut self, site: u16, bytes: usize) -> String {
        let attempted = &mut self.journals.entry(site).or_default().attempted;
        let mut text = format!("text-{}-", attempted.len() + 1);
        text.extend((text.len()..bytes).map(|_| fastrand::alphanumeric()));
        attempted.push(text.clone());
        text
    }

    /// Records that a message sent from a site was acknowledged, so that it must be found when the drill ends.
    pub fn record_acknowledged(&mut self, site: u16, text: String) {
        self.journals.entry(site).or_default().acknowledged.push(text);
    }

    /// Sends a message through the replica with id `site`, and repeats it there until it is acknowledged. Returns the time it took.
    pub fn write_at(&mut self, site: u16) -> Result<Duration, DrillError> {
        let text = self.next_text(site, 0);
        let address = self.stage.cluster.address(site);
        let writer = self.writers.entry(site);
        let writer = writer.or_insert_with(|| KeyedWriter::new(&account(site), RECIPIENT, vec![address]));
        let started = Instant::now();
        writer.send(&text, &text, ACK_WAIT)?;
        self.record_acknowledged(site, text);
        Ok(started.elapsed())
    }

    /// Runs `plainsong send` on all hosts at the same time. Checks the outcomes, and adds the times to the report under `name`.
    pub fn check_send(&mut self, name: &str) -> Result<(), DrillError> {
        let texts = BTreeMap::from(SITES.map(|site| (site, self.next_text(site, 0))));
        let arguments = |site: u16| format!("send --as {} {RECIPIENT} {}", account(site), texts[&site]);
        let outcomes = at_all_sites(|site| host::run(&self.stage.cluster, site, &arguments(site)))?;
        for ((site, text), outcome) in texts.into_iter().zip(&outcomes) {
            if outcome.code == Some(0) {
                self.record_acknowledged(site, text);
            }
        }
        self.check_commands(name, &outcomes, SEND_LIMIT);
        Ok(())
    }

    fn judge(self) -> Result<(), DrillError> {
        let accounts: Vec<String> = self.journals.keys().copied().map(account).collect();
        let mut verdict = Verdict::default();
        for id in self.stage.cluster.running() {
            let writers = accounts.iter().zip(self.journals.values());
            let writers =
                writers.map(|(name, sent)| (name.as_str(), sent.attempted.clone(), sent.acknowledged.clone()));
            match read_at(&self.stage.cluster, id, RECIPIENT) {
                Ok(mailbox) => verdict = verdict.worse(judge_each(writers, &mailbox)),
                Err(error) => {
                    self.stage.check(false, &format!("replica {id} does not serve at the end: {error}"));
                    self.stage.cluster.kill(id)?;
                }
            }
        }
        self.stage.judge_also(verdict);
        Ok(())
    }
}

/// Returns the median of at least one value.
pub fn median<T: Copy + Ord>(values: &[T]) -> T {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted[sorted.len() / 2]
}
