//! Seeded runs of messages, erasures, settings, backups, pruning, damage, stale replicas, `forget`, restores and recoveries, on real
//! replicas with an archive.
//!
//! Holds: What a restore, a recovery or a rebuild has set aside stays until a later `forget`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use drill::{Cluster, wait_until};
use fastrand::Rng;

use super::backups::{add_to_series, spoil};
use super::forgetting::files_with;
use super::restores::{WITH_ARCHIVE, back_up, restore, restore_all, resume, stop};
use crate::replication::snapshots::send;
use crate::support::harness::{PATIENCE, says, start, together};
use crate::support::person::Person;

/// The texts of messages, by id.
type Messages = BTreeMap<u64, String>;

/// Each run takes all of these steps in a random order, before it takes any again.
const STEPS: [&str; 9] = ["backup", "forget", "restore", "recover", "compact", "prune", "damage", "stale", "settings"];

/// A request for each kind of setting. `ROOM` is a public room of its sender, and `ID` a message there.
const SETTINGS: [&str; 20] = [
    "set|ROOM|access|closed",
    "set|ROOM|topic|news",
    "set|ROOM|topic_by|members",
    "set|ROOM|rotation|NAME",
    "set|ROOM|hours|mon-fri 0-24[Europe/Berlin]",
    "set|ROOM|hours_for|warnings",
    "maintenance|ROOM|2090-05-01T10:00Z|2h",
    "heartbeat|ROOM|nightly|1d",
    "integration|ROOM|create|post|deploys",
    "archive|ROOM",
    "join|ROOM-2",
    "pin|ID",
    "react|ID|yes",
    "later|ID|2090-01-01",
    "star|ROOM",
    "notify|ROOM|nothing",
    "block|bob",
    "profile|name|Somebody",
    "absence|2090-02-01|2090-02-08",
    "schedule|key",
];

struct Run {
    cluster: Cluster,
    rng: Rng,
    /// What the cluster must show.
    shown: Messages,
    /// What was erased or set aside since the last `forget`, and so must be on some disk.
    hidden: BTreeSet<String>,
    /// What was sent since the last `forget`. Only the state has an older message, so an erasure can take its last copy.
    logged: BTreeSet<String>,
    /// The older messages that were erased since the last `forget`.
    erased: BTreeSet<String>,
    backups: Vec<(String, Messages)>,
    sent: u32,
    /// The settings that this run has yet to change.
    settings: Vec<&'static str>,
    /// The steps so far, for a failure.
    steps: Vec<&'static str>,
}

impl Run {
    fn play(seed: u64, replicas: u16, rounds: usize, settings: &[&'static str]) -> Vec<&'static str> {
        let cluster = start(replicas, WITH_ARCHIVE);
        drop(["ann", "bob"].map(|name| Person::new(&cluster, 1, name)));
        let mut run = Self {
            cluster,
            rng: Rng::with_seed(seed),
            shown: Messages::new(),
            hidden: BTreeSet::new(),
            logged: BTreeSet::new(),
            erased: BTreeSet::new(),
            backups: Vec::new(),
            sent: 0,
            settings: settings.to_vec(),
            steps: Vec::new(),
        };
        run.back_up();
        for _ in 0..rounds {
            let mut steps = STEPS;
            run.rng.shuffle(&mut steps);
            for step in steps {
                run.write();
                run.step(step);
                run.check(seed);
            }
        }
        run.steps
    }

    fn write(&mut self) {
        let (mut bob, _) = Person::back(&self.cluster, 1, "bob");
        for _ in 0..self.rng.u32(1..4) {
            self.sent += 1;
            let text = format!("zz{}zz", self.sent);
            self.logged.insert(text.clone());
            self.shown.insert(bob.sends("bob", &text).1, text);
        }
        if let Some(id) = self.rng.choice(self.shown.keys().copied()).filter(|_| self.rng.bool()) {
            bob.expect(&format!("unsend|{id}"), "ok|*");
            let text = self.shown.remove(&id).expect("it was chosen from there");
            if self.logged.contains(&text) { &mut self.hidden } else { &mut self.erased }.insert(text);
        }
    }

    fn step(&mut self, step: &'static str) {
        self.steps.push(step);
        match step {
            "backup" => self.back_up(),
            "forget" => self.forget(),
            "restore" => self.restore(),
            "recover" => self.recover(),
            "prune" => self.prune(),
            "damage" => self.damage(),
            "stale" => self.leave_a_stale_replica(),
            "settings" => self.change_settings(),
            _ => send(&mut Person::back(&self.cluster, 1, "ann").0, 0, 2_100),
        }
        self.cluster.await_whole().expect("all vote");
        let has_no_turn_left = |id| {
            let status = self.cluster.connect(id, PATIENCE).and_then(|mut client| client.request("status"));
            status.is_ok_and(|status| status.data.iter().all(|line| !line.ends_with("|must|forget")))
        };
        let are_done = || self.cluster.ids().into_iter().all(has_no_turn_left).then_some(());
        wait_until("all have taken their turns", PATIENCE, are_done).expect("in time");
        self.cluster.await_whole().expect("all serve");
    }

    fn back_up(&mut self) {
        let folder = back_up(&self.cluster, &format!("backup-{}", self.backups.len()));
        if self.rng.bool() {
            // As in a backup of release 0.9.0.
            std::fs::remove_file(Path::new(&folder).join("forgotten")).expect("it is there");
        }
        self.backups.push((folder, self.shown.clone()));
    }

    fn forget(&mut self) {
        says(&self.cluster, 0, &["forget"]);
        self.logged.clear();
        for text in std::mem::take(&mut self.hidden).into_iter().chain(std::mem::take(&mut self.erased)) {
            assert_eq!(self.files_with(&text), [""; 0], "{:?}", self.steps);
        }
        self.back_up();
    }

    fn restore(&mut self) {
        let (folder, saved) = self.rng.choice(&self.backups).expect("there is one").clone();
        if self.shown.values().any(|text| !saved.values().any(|other| other == text)) {
            restore(&self.cluster, 1, &folder, 1, &["--dry-run"]);
        }
        restore_all(&mut self.cluster, &folder);
        self.note_restore(saved);
    }

    fn note_restore(&mut self, saved: Messages) {
        self.hidden.extend(std::mem::replace(&mut self.shown, saved).into_values());
        for texts in [&mut self.hidden, &mut self.erased] {
            texts.retain(|text| !self.shown.values().any(|shown| shown == text));
        }
    }

    /// Adds a backup to the series, and keeps one or two. Each that is left may be restored later.
    fn prune(&mut self) {
        let (_, folder) = add_to_series(&self.cluster, 0, self.rng.usize(1..=2), &[]);
        self.backups.push((folder.display().to_string(), self.shown.clone()));
        self.backups.retain(|(folder, _)| Path::new(folder).exists());
    }

    /// Restores the stopped cluster from the series, which must have lost nothing.
    fn restore_series(&mut self) {
        let series = self.cluster.dir().join("series").display().to_string();
        for id in self.cluster.ids().into_iter().rev() {
            restore(&self.cluster, 0, &series, id, &["--yes"]);
        }
        resume(&mut self.cluster);
    }

    /// Damages the entry of a message in some logs or in all, and takes a backup of what is left.
    fn damage(&mut self) {
        Person::back(&self.cluster, 1, "ann").0.sends("ann", "zzspoilt");
        self.write();
        stop(&mut self.cluster);
        let mut ids = self.cluster.ids();
        ids.truncate(self.rng.usize(1..=ids.len()));
        ids.iter().for_each(|id| spoil(&self.cluster.data_dir(*id), "zzspoilt"));
        self.prune();
        self.restore_series();
    }

    /// Keeps one replica stopped while the others go on, and then lets it add its backup to the series.
    fn leave_a_stale_replica(&mut self) {
        let Some(stale) = self.cluster.ids().pop().filter(|id| *id > 1) else { return };
        let had = self.shown.clone();
        self.cluster.await_whole().expect("all have everything");
        self.cluster.terminate(stale).expect("it ran");
        self.cluster.await_leader().expect("the others serve");
        // The others compact their logs beyond its end.
        send(&mut Person::back(&self.cluster, 1, "ann").0, 0, 2_100);
        self.write();
        self.prune();
        let (_, folder) = add_to_series(&self.cluster, 1, 1, &["-i", &stale.to_string()]);
        self.backups.push((folder.display().to_string(), had));
        self.backups.retain(|(folder, _)| Path::new(folder).exists());
        self.cluster.kill_all(&self.cluster.running()).expect("they ran");
        self.restore_series();
    }

    /// Each change alone stops a restore. One that is allowed leaves no private room public.
    fn change_settings(&mut self) {
        for setting in std::mem::take(&mut self.settings) {
            self.sent += 1;
            let (name, room) = (format!("user{}", self.sent), format!("#room{}", self.sent));
            let mut person = Person::new(&self.cluster, 1, &name);
            person.expect(&format!("join|{room}"), "ok|*");
            let (_, id) = person.sends(&room, "hello");
            let backup = back_up(&self.cluster, &name);
            restore(&self.cluster, 0, &backup, 1, &["--dry-run"]);
            person
                .expect(&setting.replace("ROOM", &room).replace("NAME", &name).replace("ID", &id.to_string()), "ok|*");
            let said = restore(&self.cluster, 1, &backup, 1, &["--dry-run"]);
            assert!(said.contains("newer than the backup"), "{setting}: {said}");
            if setting.ends_with("closed") {
                restore_all(&mut self.cluster, &backup);
                Person::back(&self.cluster, 1, "bob").0.expect(&format!("join|{room}"), "err|*");
            }
        }
    }

    fn recover(&mut self) {
        stop(&mut self.cluster);
        let mut others = Vec::from_iter(self.cluster.ids().iter().map(u16::to_string));
        let survivor = others.remove(self.rng.usize(..others.len()));
        let mut words = vec!["recover", "--force", "--yes", "-i", &survivor];
        for other in &others {
            says(&self.cluster, 0, &["rebuild", "--from-others", "--force", "--yes", "-i", other]);
            words.extend(["--lost", other]);
        }
        says(&self.cluster, 0, &words);
        self.cluster.restart(survivor.parse().expect("an id")).expect("it starts");
        for other in &others {
            self.cluster.restart(other.parse().expect("an id")).expect("it starts");
        }
    }

    fn files_with(&self, text: &str) -> Vec<String> {
        ["data", "archive"].iter().flat_map(|name| files_with(&self.cluster.dir().join(name), text)).collect()
    }

    fn check(&self, seed: u64) {
        let history = Person::back(&self.cluster, 1, "bob").0.reply_to("history|bob||1000").data;
        let fields = history.iter().map(|line| Vec::from_iter(line.split('|')));
        let shown = Messages::from_iter(fields.map(|fields| (fields[1].parse().expect("an id"), fields[5].to_owned())));
        assert_eq!(shown, self.shown, "seed {seed}: {:?}", self.steps);
        for text in &self.hidden {
            assert!(!self.files_with(text).is_empty(), "no disk has {text}; seed {seed}: {:?}", self.steps);
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_backup_restores_and_no_message_leaves_all_disks_before_a_later_forget() {
    let _turn = together();
    let runs = [(1, 1, 2, &SETTINGS[4..]), (2, 3, 1, &SETTINGS[..2]), (3, 3, 1, &SETTINGS[2..4])];
    let steps = runs.map(|(seed, replicas, rounds, settings)| Run::play(seed, replicas, rounds, settings));
    for pair in [["forget", "restore"], ["forget", "recover"], ["restore", "forget"], ["compact", "restore"]] {
        let has_pair =
            |steps: &Vec<&str>| steps.iter().skip_while(|step| **step != pair[0]).any(|step| *step == pair[1]);
        assert!(steps.iter().any(has_pair), "no run has {pair:?}: {steps:?}");
    }
}

#[test]
#[ignore = "nightly: it takes five minutes"]
fn every_backup_restores_and_no_message_leaves_all_disks_with_fresh_seeds() {
    let _turn = together();
    for replicas in [1, 3, 3, 3] {
        Run::play(fastrand::u64(..), replicas, 3, &SETTINGS);
    }
}
