//! `plainsong import`: moves a team's history from Slack or Mattermost into the running cluster.
//!
//! Everything is checked before anything is changed: the export, the names, the order, the room for files, and the passwords file. The
//! cluster remembers how far the import has come, so the same command continues one that was interrupted.

mod cluster;
mod conflicts;
mod order;
mod passwords;
mod pipeline;
mod sending;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use chat::{ImportProgress, ImportSettings, Millis, Name};
use clap::{Args, ValueHint};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::progress::ProgressLine;
use plainsong_command::time::utc;
use plainsong_command::{Exit, Failure, output};
use plainsong_migration::import::{Choices, Inventory, Plan, Rename, Source};
use plainsong_replica::replica::files::FileStats;
use plainsong_server::config::Config;
use plainsong_server::text::size;

use cluster::Cluster;
use passwords::Passwords;

pub const HELP: &str = "Examples:\n  plainsong import slack.zip --dry-run\n  plainsong import slack.zip --passwords passwords.tsv\n  \
    plainsong import mattermost.zip --merge-accounts --rename '#general=#old'\n\n\
    The report on standard output lists what is renamed and left out. If the command is interrupted, repeat it: it continues where it \
    stopped, and imports nothing twice. A later export of the same workspace adds only what is new. Import \
    the exports of several periods in their order, the oldest first.";

/// The arguments of `plainsong import`.
#[derive(Args, Debug)]
pub struct ImportArgs {
    /// A Slack export or a Mattermost bulk export: a ZIP file, the unpacked directory, or a JSONL file
    #[arg(value_hint = ValueHint::AnyPath)]
    pub path: PathBuf,
    /// Check the export and the names, print the report, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Generate a password for each new active account, and write the lines `name, mail, password` to this new file, separated by tabs
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub passwords: Option<PathBuf>,
    /// Import an account or a room under another name, such as alice=alice2 or '#general=#old'; may be repeated
    #[arg(long, value_name = "OLD=NEW")]
    pub rename: Vec<Rename>,
    /// Declare that accounts of the export and of the cluster with the same name belong to the same people. They keep their passwords
    #[arg(long)]
    pub merge_accounts: bool,
    /// Give the export's messages to this account, or to this room of an earlier import, although the command has warned of it; may be
    /// repeated
    #[arg(long, value_name = "NAME", value_parser = Name::fold_either)]
    pub merge: Vec<Name>,
    /// Add messages that are older than those already imported into their chat, although they will stand after the newer ones
    #[arg(long)]
    pub allow_out_of_order: bool,
    /// When the export was made that release 0.5.0 has imported, if the command asks for it. TIME is RFC 3339 or a date, in UTC unless it
    /// has an offset
    #[arg(long, value_name = "TIME", value_parser = utc)]
    pub imported_until: Option<Millis>,
    #[command(flatten)]
    pub operator: OperatorArgs,
}

/// Runs `plainsong import`.
pub fn run(args: &ImportArgs, config: &Config) -> Result<(), Failure> {
    let source = Source::read(&args.path, &args.rename, &mut ProgressLine::callback("reading the export", "MiB", 20))?;
    let cluster = Cluster::new(&args.operator, config)?;
    let inventory = Inventory::read(&cluster, source.id())?;
    let choices = Choices {
        merges_accounts: args.merge_accounts,
        merged: args.merge.iter().cloned().collect(),
        imported_until: args.imported_until,
        allows_out_of_order: args.allow_out_of_order,
    };
    let mut plan = source.plan_for(
        &inventory,
        &choices,
        current_settings(config),
        &mut ProgressLine::callback("converting", "messages", 0),
    )?;
    let progress = plan.progress;
    if plan.report.messages == 0 && !plan.is_later {
        let left_out = plan.report.left_out.iter().map(|(what, count)| format!("\n  left out: {count} × {what:?}"));
        let message = format!("the export has no messages to import{}", left_out.collect::<String>());
        return Err(Failure::new(Exit::Failed, message));
    }

    if plan.adds_nothing() {
        output::print_stderr("this export has already been imported: nothing is added");
    } else {
        check_same_records(&plan, progress)?;
        conflicts::check(&plan.conflicts, progress.applied > 0)?;
        // To refuse an import that has begun would only leave it unfinished.
        if !plan.report.out_of_order.is_empty() && !args.allow_out_of_order && progress.applied == 0 {
            if args.dry_run {
                output::print(&plan.report.to_string())?;
            }
            return Err(order::refusal(&plan.report));
        }
        order::warn_of_missing_roots(&plan.report);
        check_room_for_files(&cluster, &plan, progress.applied, config.limits.files_total)?;
        let passwords = Passwords::prepare(args.passwords.as_deref(), &plan, progress.applied, &plan.report.merged)?;
        if !args.dry_run {
            passwords.store()?;
            sending::send(&cluster, &mut plan, &inventory, &passwords)?;
            output::print_stderr(&passwords.advice());
        }
    }
    order::mention_skipped(&plan.report);
    Ok(output::print(&plan.report.to_string())?)
}

fn current_settings(config: &Config) -> ImportSettings {
    let limits = &config.limits;
    let retention = Duration::from_hours(24 * u64::from(limits.retention_days));
    let oldest = SystemTime::now().checked_sub(retention).filter(|_| limits.retention_days > 0);
    ImportSettings {
        oldest: oldest.map_or(Millis(0), Millis::from_system_time),
        text_bytes: limits.line_bytes.into(),
        file_bytes: limits.file_bytes,
    }
}

/// Refuses to continue an import whose records were numbered differently.
fn check_same_records(plan: &Plan, progress: ImportProgress) -> Result<(), Failure> {
    if progress.applied > 0 && progress.records != plan.record_count() {
        let message =
            "another release has begun this import, and converts the export differently: finish it with that release";
        return Err(Failure::new(Exit::Failed, message));
    }
    Ok(())
}

/// Refuses the import if its remaining files would exceed `limits.files_total`. A limit of 0 means none.
fn check_room_for_files(cluster: &Cluster, plan: &Plan, applied: u64, limit: u64) -> Result<(), Failure> {
    let mut pending: BTreeMap<_, _> = plan.files.iter().map(|file| (file.hash, file.bytes)).collect();
    for stored in plan.files.iter().take_while(|file| file.record <= applied) {
        pending.remove(&stored.hash);
    }
    if limit == 0 || pending.is_empty() {
        return Ok(());
    }
    let needed = pending.into_values().map(FileStats::taken_by).fold(0, u64::saturating_add);
    // The files of an interrupted batch are counted there already, and this import has passed the check when it began.
    let free = limit.saturating_sub(if applied == 0 { cluster.file_usage()? } else { 0 });
    if needed <= free {
        return Ok(());
    }
    let what = format!("the export's files need {}, but `limits.files_total` leaves {}", size(needed), size(free));
    Err(Failure::new(Exit::Failed, format!("{what}: raise it in the config, and repeat the command")))
}
