//! The steps of a restore before it changes any data: it checks the backup, shows what would be undone, asks, stops the replicas, and looks
//! at them once more.

use std::collections::BTreeSet;
use std::path::Path;

use chat::{Millis, comma_separated};
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::Config;
use plainsong_storage::{StorageError, lost_files_of_backup, uses_of_files_in_backup};
use serde::{Deserialize, Serialize};

use super::choice::{Candidate, RECOVER_ADVICE};
use super::history::{EntryId, History};
use super::inventory::{Inventory, LogEnd};
use super::losses::{Kind, Losses};
use super::private_rooms::PrivateRooms;
use super::replica::UNFINISHED_FILE;
use super::settings::SavedSettings;
use crate::backup::{check, missing};

/// What a backup with the right checksums holds.
#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Contents {
    settings: SavedSettings,
    inventory: Inventory,
    /// A line for each message whose attached file is missing or damaged.
    lost_files: String,
}

impl Contents {
    /// Reads all of a backup on this machine.
    pub fn verify(backup: &Candidate) -> Result<Self, StorageError> {
        let settings = SavedSettings::read(&backup.path);
        check(&backup.path)?.read_repaired(|path| {
            let lost = lost_files_of_backup(path, &mut ProgressLine::callback("checking files", "MiB", 20))?;
            let mut uses = uses_of_files_in_backup(path, &lost)?;
            uses.retain(|(_, messages)| !messages.is_empty());
            let inventory = Inventory::of(path, backup.end)?.unwrap_or_default();
            Ok(Self { settings, inventory, lost_files: missing::list(&uses) })
        })
    }
}

/// What a data directory holds.
#[derive(Deserialize, Serialize)]
enum Holding {
    Nothing,
    Data(Box<Inventory>),
    /// Damaged files do not stop a restore, because they are a reason for one.
    Unreadable(String),
    /// The data of the backup, from a restore that was interrupted.
    Restored,
}

/// The result of a look at one replica.
#[derive(Deserialize, Serialize)]
pub(crate) struct Examined {
    holding: Holding,
    private_rooms: Vec<PrivateRooms>,
}

impl Examined {
    /// Looks into a data directory on this machine.
    pub fn of(dir: &Path, backup: &Candidate) -> Self {
        let holding = Holding::of(dir, backup);
        let inventory = if let Holding::Data(inventory) = &holding { Some(&**inventory) } else { None };
        Self { private_rooms: PrivateRooms::in_directory(dir, inventory, backup.end), holding }
    }

    /// Adds the private rooms of replicas that the restore does not examine.
    pub fn with(mut self, others: impl IntoIterator<Item = PrivateRooms>) -> Self {
        self.private_rooms.extend(others);
        self
    }
}

impl Holding {
    fn of(dir: &Path, backup: &Candidate) -> Self {
        if std::fs::read_to_string(dir.join(UNFINISHED_FILE)).is_ok_and(|identity| identity == backup.identity()) {
            return Self::Restored;
        }
        match Inventory::of(dir, backup.end) {
            Ok(inventory) => inventory.map(Box::new).map_or(Self::Nothing, Self::Data),
            Err(error) => Self::Unreadable(error.to_string()),
        }
    }
}

/// The replicas whose data a restore replaces, and the place of its backup.
pub(crate) trait Site {
    /// Returns a name for each replica.
    fn names(&self) -> Vec<String>;
    fn verify(&self, backup: &Candidate) -> Result<Contents, Failure>;
    /// Looks at the replica at this position of [`Site::names`].
    fn examine(&self, position: usize, backup: &Candidate) -> Result<Examined, Failure>;
    /// Returns whether the backup's log is known to have an entry.
    fn has_entry(&self, backup: &Candidate, entry: EntryId) -> Result<bool, Failure>;
    /// Asks the operator.
    fn confirm(&self) -> Result<(), Failure>;
    /// Returns when no replica runs.
    fn stop(&self) -> Result<(), Failure>;
}

/// A restore that the operator has asked for.
pub(crate) struct Request<'a> {
    pub backup: &'a Candidate,
    pub file: &'a Path,
    pub config: &'a Config,
    pub ignores_newer: bool,
    pub is_dry_run: bool,
}

/// What is to be done.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// Nothing, because it is a dry run.
    End,
    /// The data of the stopped replicas may be replaced.
    Replace,
    /// An earlier run has replaced it, and the replicas only have to be started.
    Start,
}

/// The result of one look at all replicas.
#[derive(Default)]
struct Survey {
    /// A line for each replica.
    lines: String,
    losses: Losses,
    /// The replicas that have those.
    holders: Vec<String>,
    /// The rooms that are private on a replica, and public in the backup.
    rooms_to_close: BTreeSet<String>,
    has_other_cluster: bool,
    is_restored: bool,
}

impl Request<'_> {
    /// Takes all steps. Also returns the report for the end of the restore.
    pub fn approve(&self, site: &impl Site) -> Result<(Next, Report), Failure> {
        let unchanged = |failure: Failure| failure.within("nothing was changed");
        self.backup.check_cluster(self.config).map_err(unchanged)?;
        output::print(&format!("the backup is {}\n", self.backup.describe()))?;
        let Contents { settings, inventory, lost_files } = site.verify(self.backup).map_err(unchanged)?;
        let before = self.survey(site, &inventory).map_err(unchanged)?;
        let report = |Survey { mut losses, rooms_to_close, .. }| {
            // That change is made again.
            losses.remove(Kind::MadePrivate);
            Report { restored: count(&inventory), end: inventory.history.end, losses, rooms_to_close }
        };
        if before.is_restored {
            output::print("an earlier run has restored it, and was interrupted\n")?;
            let done = Survey { losses: Losses::default(), ..before };
            return Ok((if self.is_dry_run { Next::End } else { Next::Start }, report(done)));
        }
        output::print(&format!("  the backup has {}\n{}", describe(&inventory), before.lines))?;
        if !before.losses.is_empty() {
            output::print(&format!("a restore undoes what the backup lacks:\n{}", before.losses.describe()))?;
        }
        if !before.rooms_to_close.is_empty() {
            let rooms = comma_separated(&before.rooms_to_close);
            output::print(&format!("public in the backup, but a restore makes them private again: {rooms}\n"))?;
        }
        if !lost_files.is_empty() {
            output::print_stderr(&format!(
                "warning: these attached files are missing or damaged in the backup, so their messages come back without them:\n\
                 {lost_files}"
            ));
        }
        if let Some(warning) = settings.differences(&self.backup.place(), self.file, self.config) {
            output::print_stderr(&format!("warning: {warning}"));
        }
        self.refuse_losses(&before, "").map_err(unchanged)?;
        if self.is_dry_run {
            return Ok((Next::End, report(before)));
        }
        site.confirm()?;
        site.stop()?;
        // People may have written while the question was open.
        let stopped = |failure: Failure| {
            failure.within(
                "no data was changed, but the replicas are stopped until you start them, as `plainsong apply` does",
            )
        };
        let after = self.survey(site, &inventory).map_err(stopped)?;
        self.refuse_losses(&after, &after.losses.describe()).map_err(stopped)?;
        Ok((Next::Replace, report(after)))
    }

    fn survey(&self, site: &impl Site, backup: &Inventory) -> Result<Survey, Failure> {
        let retention = self.config.limits.retention();
        let end = backup.history.end;
        let is_covered = |history: History| history.is_covered_by(end, |entry| site.has_entry(self.backup, entry));
        let public = BTreeSet::from_iter(backup.rooms.values().filter(|room| !room.is_private).map(|room| &room.name));
        let mut survey = Survey::default();
        for (position, name) in site.names().into_iter().enumerate() {
            let Examined { holding, private_rooms } = site.examine(position, self.backup)?;
            for PrivateRooms { history, mut names } in private_rooms {
                names.retain(|name| public.contains(name));
                if !names.is_empty() && !history.map_or(Ok(false), is_covered)? {
                    survey.rooms_to_close.extend(names);
                }
            }
            let holds = match holding {
                Holding::Nothing => "no data".to_owned(),
                Holding::Unreadable(why) => format!("files that cannot be read, and may be newer: {why}"),
                Holding::Restored => return Ok(Survey { is_restored: true, ..survey }),
                Holding::Data(inventory) => {
                    let losses = match is_covered(inventory.history)? {
                        true => Losses::default(),
                        false => Losses::between(&inventory, backup, retention),
                    };
                    let is_other = inventory.history.end.origin != end.origin;
                    if !losses.is_empty() {
                        survey.holders.push(name.clone());
                        survey.has_other_cluster |= is_other;
                        survey.losses.merge(losses);
                    }
                    describe(&inventory) + if is_other { ", of ANOTHER CLUSTER" } else { "" }
                }
            };
            survey.lines += &format!("  {name} has {holds}\n");
        }
        Ok(survey)
    }

    /// Fails if something would be undone, unless the operator has allowed that. `details` are added to the reason.
    fn refuse_losses(&self, survey: &Survey, details: &str) -> Result<(), Failure> {
        if self.ignores_newer || survey.losses.is_empty() {
            return Ok(());
        }
        let verb = if survey.holders.len() == 1 { "has" } else { "have" };
        let what = if survey.losses.has(Kind::Message) { "messages" } else { "changes" };
        let doubt = if survey.has_other_cluster { ", or of another cluster: is this the wrong backup?" } else { "" };
        let why = format!(
            "{} {verb} {what} that are newer than the backup{doubt}\n{details}{RECOVER_ADVICE}\n\
             to restore the backup nevertheless, add --ignore-newer: what it lacks is then only in the files that are set aside",
            comma_separated(&survey.holders)
        );
        Err(Failure::new(Exit::Failed, why))
    }
}

fn count(inventory: &Inventory) -> String {
    let counted = |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    let messages = inventory.messages.iter().filter(|message| !message.is_automatic).count();
    format!("{} and {}", counted(inventory.accounts.len(), "account"), counted(messages, "message"))
}

fn describe(inventory: &Inventory) -> String {
    let end = inventory.history.end;
    format!("{}, in {} entries up to {}", count(inventory), end.last, Millis(end.time))
}

/// What has come back, and what that has undone.
pub(crate) struct Report {
    restored: String,
    end: LogEnd,
    losses: Losses,
    /// The rooms that the new cluster must make private.
    pub rooms_to_close: BTreeSet<String>,
}

impl Report {
    /// Returns the text for the end of a restore, in which the data went to the folders `set_aside`.
    pub fn text(&self, set_aside: &[String]) -> String {
        let undone = if self.losses.is_empty() {
            "any changes since then are undone: repeat those to accounts, keys and rooms, as docs/hosting/backups.md shows\n"
                .to_owned()
        } else {
            format!("this is undone, so repeat what still matters:\n{}", self.losses.describe())
        };
        let closed = match comma_separated(&self.rooms_to_close) {
            rooms if rooms.is_empty() => rooms,
            rooms => format!("private again, with the members that they have in the backup: {rooms}\n"),
        };
        format!(
            "restored {}, as of {}\n{}{closed}{undone}\
             invitations and reset links are revoked, and maintenance, acknowledgements and snoozes have ended: renew those that you need\n",
            self.restored,
            Millis(self.end.time),
            where_it_is(set_aside),
        )
    }
}

/// Returns a line that names the folders that were set aside, if there are any.
pub(crate) fn where_it_is(set_aside: &[String]) -> String {
    if set_aside.is_empty() {
        return String::new();
    }
    format!("the old data stays until the next `forget`, in {}\n", comma_separated(set_aside))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::super::losses::tests::{backup, later};
    use super::*;
    use crate::testkit::{FILE, append, store};

    /// Two replicas. The first has `before` until it is stopped, and then `after`. The second is unchanged.
    struct Fake {
        before: Inventory,
        after: Inventory,
        is_restored: bool,
        steps: RefCell<Vec<&'static str>>,
    }

    impl Site for Fake {
        fn names(&self) -> Vec<String> {
            vec!["host1".to_owned(), "host2".to_owned()]
        }

        fn verify(&self, _: &Candidate) -> Result<Contents, Failure> {
            Ok(Contents { inventory: backup(), ..Contents::default() })
        }

        fn examine(&self, position: usize, _: &Candidate) -> Result<Examined, Failure> {
            let is_stopped = self.steps.borrow().contains(&"stop");
            let holding = match position {
                _ if self.is_restored => Holding::Restored,
                0 => Holding::Data(Box::new(if is_stopped { &self.after } else { &self.before }.clone())),
                _ => Holding::Data(Box::new(unchanged())),
            };
            Ok(Examined { holding, private_rooms: Vec::new() })
        }

        fn has_entry(&self, _: &Candidate, _: EntryId) -> Result<bool, Failure> {
            Ok(false)
        }

        fn confirm(&self) -> Result<(), Failure> {
            self.steps.borrow_mut().push("confirm");
            Ok(())
        }

        fn stop(&self) -> Result<(), Failure> {
            self.steps.borrow_mut().push("stop");
            Ok(())
        }
    }

    /// Returns the decision or the refusal, and the steps that were taken. The option `restored` stands for an interrupted run.
    fn approve(cluster: &str, [before, after]: [Inventory; 2], options: &str) -> (Result<Next, String>, String) {
        let request = Request {
            backup: &Candidate { cluster: cluster.to_owned(), ..Candidate::default() },
            file: Path::new("config.yaml"),
            config: &Config { cluster: "ours".to_owned(), ..Config::default() },
            ignores_newer: options.contains("--ignore-newer"),
            is_dry_run: options.contains("--dry-run"),
        };
        let site = Fake { before, after, is_restored: options.contains("restored"), steps: RefCell::default() };
        let next = request.approve(&site).map(|(next, _)| next).map_err(|failure| failure.to_string());
        (next, site.steps.take().join(" "))
    }

    fn unchanged() -> Inventory {
        later(|_| {})
    }

    fn erased() -> Inventory {
        later(|replica| replica.messages.clear())
    }

    #[test]
    fn the_backup_of_a_cluster_with_another_name_is_refused_whatever_the_options() {
        let (next, steps) = approve("theirs", [unchanged(), unchanged()], "--ignore-newer");
        assert!(next.is_err_and(|why| why.starts_with("nothing was changed: is this the wrong backup?")));
        assert_eq!(steps, "");
    }

    #[test]
    fn what_would_be_undone_stops_a_restore_before_the_question_unless_it_is_allowed() {
        let (next, steps) = approve("ours", [erased(), erased()], "");
        assert!(next.is_err_and(|why| why.contains(": host1 has changes that are newer than the backup\n")));
        assert_eq!(steps, "");
        let replaced = (Ok(Next::Replace), "confirm stop".to_owned());
        assert_eq!(approve("ours", [erased(), erased()], "--ignore-newer"), replaced);
        assert_eq!(approve("ours", [unchanged(), unchanged()], ""), replaced);
        assert_eq!(approve("ours", [unchanged(), erased()], "--dry-run"), (Ok(Next::End), String::new()));
    }

    #[test]
    fn a_replica_that_is_behind_the_backup_has_nothing_new() {
        let mut behind = erased();
        behind.history.end.last = 8;
        assert_eq!(approve("ours", [behind.clone(), behind], "").0, Ok(Next::Replace));
    }

    #[test]
    fn a_refusal_says_if_messages_would_be_lost() {
        let edited = || later(|replica| replica.messages[0].text = 8);
        let (next, _) = approve("ours", [edited(), edited()], "");
        assert!(next.is_err_and(|why| why.contains("host1 has messages that are newer than the backup\n")));
    }

    #[test]
    fn a_refusal_names_all_replicas_that_have_something_newer() {
        let request = Request {
            backup: &Candidate::default(),
            file: Path::new("config.yaml"),
            config: &Config::default(),
            ignores_newer: false,
            is_dry_run: false,
        };
        let holders = vec!["host1".to_owned(), "host2".to_owned()];
        let survey = Survey { holders, losses: Losses::between(&erased(), &backup(), None), ..Survey::default() };
        assert!(request.refuse_losses(&survey, "").is_err_and(|why| why.to_string().starts_with("host1, host2 have ")));
    }

    #[test]
    fn an_interrupted_restore_is_only_started_and_only_for_the_same_backup() {
        let dir = tempfile::tempdir().expect("a folder");
        let backup = Candidate::default();
        std::fs::write(dir.path().join(UNFINISHED_FILE), "another backup").expect("it is written");
        assert!(matches!(Holding::of(dir.path(), &backup), Holding::Nothing));
        std::fs::write(dir.path().join(UNFINISHED_FILE), backup.identity()).expect("it is written");
        assert!(matches!(Holding::of(dir.path(), &backup), Holding::Restored));
        for (options, next) in [("restored", Next::Start), ("restored --dry-run", Next::End)] {
            assert_eq!(approve("ours", [erased(), erased()], options), (Ok(next), String::new()));
        }
    }

    #[test]
    fn the_report_names_what_is_undone_and_where_the_old_data_is() {
        let text = |replica: Inventory, set_aside: &[String]| {
            let losses = Losses::between(&replica, &backup(), None);
            Report { restored: String::new(), end: backup().history.end, losses, rooms_to_close: BTreeSet::new() }
                .text(set_aside)
        };
        let with_losses = text(erased(), &["old".to_owned()]);
        assert!(with_losses.contains("`forget`, in old\n") && with_losses.contains("erased messages: 2 (ann)"));
        let without = text(unchanged(), &[]);
        assert!(!without.contains("the old data") && without.contains("since then are undone"));
    }

    #[test]
    fn a_change_while_the_question_is_open_stops_a_restore() {
        let (next, steps) = approve("ours", [unchanged(), erased()], "");
        assert!(next.is_err_and(|why| why.contains("are stopped") && why.contains("erased messages: 2 (ann)")));
        assert_eq!(steps, "confirm stop");
    }

    #[test]
    fn a_file_that_the_backup_lacks_is_reported_only_if_a_message_has_it() {
        // The second message is refused, because its recipient does not exist.
        for (to, lines) in [("ann", 1), ("bob", 0)] {
            let root = tempfile::tempdir().expect("a folder");
            let [dir, path] = ["data", "backup"].map(|name| root.path().join(name));
            store(&dir, 1, &["|1|ann"]);
            append(&dir, &format!("ann#2|{FILE}|5|{to}|x"));
            crate::backup::Source { dir, replica: None }.take(&path).expect("taken");
            let contents = Contents::verify(&Candidate { path, ..Candidate::default() }).expect("it is sound");
            assert_eq!(contents.lost_files.lines().count(), lines, "{}", contents.lost_files);
        }
    }
}
