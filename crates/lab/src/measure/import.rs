//! Measures the import of a large Slack export into three replicas: its time, the command's memory, and how long other users wait.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use drill::load::{Load, Pace};
use drill::network::Network;
use drill::sites::{RoundTrips, Sites};
use drill::{Cluster, ClusterOptions, Host, KeyedWriter, enclosure, pass};

use super::{ANSWER_WAIT, binary, proc};

/// The limits for an import of a million messages. The time grows with the number of messages.
const TIME_MAX: Duration = Duration::from_secs(120);
const MEMORY_MIB_MAX: u64 = 190;
const WAIT_MAX: Duration = Duration::from_millis(250);

const PEOPLE: u64 = 200;
const ROOMS: u64 = 40;
const DIRECT_CHATS: u64 = 10;
/// The number of messages in one day's file of one chat.
const DAY_MESSAGES: u64 = 100;

/// The same as in the drills with distant sites.
const ROUND_TRIPS: RoundTrips = RoundTrips([20, 90, 160]);

#[derive(clap::Args)]
pub struct Args {
    /// The number of messages in the export. A fifth are direct messages, a tenth are replies, and a tenth have a reaction.
    #[arg(long, default_value_t = 1_000_000)]
    messages: u64,
    /// Another `plainsong`, such as the previous release. In each round it imports the same export into replicas of its own.
    #[arg(long, value_name = "PROGRAM")]
    against: Option<PathBuf>,
    /// How often each program imports the export.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Put the replicas at three distant sites, of which site 1 leads, and run the command at this one. Needs root, and has no limits.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=3))]
    site: Option<u16>,
    /// The process is in its own network namespace already.
    #[arg(long, hide = true)]
    enclosed: bool,
}

/// The figures of one import.
struct Figures {
    took: Duration,
    memory_mib: u64,
    /// The processor time of the command, and that of all replicas.
    command_cpu: Duration,
    replicas_cpu: Duration,
    /// How long each message of the other users has waited, and when it was sent, the shortest first.
    waits: Vec<(Duration, Duration)>,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    if args.site.is_some() && !args.enclosed {
        return Err(enclosure::enter(true).into());
    }
    let network = args.site.map(|_| Network::make(3)).transpose()?;
    let _sites = network.as_ref().map(|network| Sites::create(network, ROUND_TRIPS, 1)).transpose()?;
    let hosts = network.as_ref().map_or_else(|| Host::loopback(3), Network::hosts);
    let export = tempfile::tempdir()?;
    write_export(export.path(), args.messages)?;
    let measure = |program: &Path| -> anyhow::Result<Figures> {
        let program = program.canonicalize().with_context(|| format!("no {}", program.display()))?;
        let figures = import(&start_cluster(&program, &hosts, args)?, export.path(), args)?;
        figures.print(args.messages, &program);
        Ok(figures)
    };

    let mut ratios = Vec::new();
    let mut is_within_limits = true;
    for _ in 0..args.rounds {
        let other = args.against.as_deref().map(measure).transpose()?;
        let own = measure(&binary()?)?;
        ratios.extend(other.map(|other| other.took.div_duration_f64(own.took)));
        is_within_limits &=
            own.took <= time_max(args) && own.memory_mib <= MEMORY_MIB_MAX && own.wait(1_000) < WAIT_MAX;
    }
    ratios.sort_by(f64::total_cmp);
    if let [least, .., most] | [least @ most] = ratios[..] {
        println!("import_rate_ratio|median={:.2}|least={least:.2}|most={most:.2}", ratios[ratios.len() / 2]);
    }
    anyhow::ensure!(is_within_limits || args.site.is_some(), "a limit was exceeded");
    Ok(())
}

fn time_max(args: &Args) -> Duration {
    TIME_MAX.mul_f64((args.messages as f64 / 1e6).max(1.0))
}

fn start_cluster(program: &Path, hosts: &[Host], args: &Args) -> anyhow::Result<Cluster> {
    let extra = if args.site.is_some() { "secret: known-to-the-measurement" } else { "" };
    let options = ClusterOptions { replicas: 3, extra: extra.to_owned() };
    let cluster = Cluster::start_on(program, &options, hosts, |_| Ok(()))?;
    if args.site.is_some() {
        enclosure::succeed(cluster.command_at(1).args(["leader", "--to", "1", "--config"]).arg(cluster.config()))
            .map_err(anyhow::Error::msg)?;
    }
    Ok(cluster)
}

/// Imports the export while a client of each replica sends messages.
fn import(cluster: &Cluster, export: &Path, args: &Args) -> anyhow::Result<Figures> {
    proc::settle_disk()?;
    cluster.connect(1, ANSWER_WAIT)?.request_with_retries("1|reader")?;
    let mut loads = Vec::new();
    for id in cluster.ids() {
        cluster.connect(id, ANSWER_WAIT)?.request_with_retries(&format!("1|writer{id}"))?;
        let writer = KeyedWriter::new(&format!("writer{id}"), "reader", cluster.addresses(&[id]));
        loads.push(Load::start(writer, Pace::STEADY, 1));
    }

    let began = Instant::now();
    let mut command = cluster.command_at(args.site.unwrap_or(1));
    command.arg("import").arg(export).arg("--config").arg(cluster.config());
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let mut memory_mib = 0;
    let mut command_cpu = Duration::ZERO;
    while child.try_wait()?.is_none() {
        memory_mib = memory_mib.max(peak_memory_mib(child.id()).unwrap_or(0));
        command_cpu = proc::cpu_of(&child.id().to_string())?;
        if began.elapsed() > 10 * time_max(args) {
            child.kill()?;
        }
        pass(Duration::from_millis(100));
    }
    let took = began.elapsed();
    let output = child.wait_with_output()?;
    let report = String::from_utf8(output.stdout)?;
    anyhow::ensure!(output.status.success(), "`plainsong import` ended with {}", output.status);
    anyhow::ensure!(report.contains(&format!("messages\t{}\n", args.messages)), "the report is wrong: {report}");

    let replicas_cpu = cluster.ids().into_iter().map(|id| proc::cpu(cluster, id)).sum::<anyhow::Result<_>>()?;
    let mut waits = Vec::new();
    for load in loads {
        let written = load.finish();
        anyhow::ensure!(written.gave_up.is_none(), "a client gave up: {:?}", written.gave_up);
        waits.extend(written.sent.iter().map(|it| (it.acked - it.began, it.began.saturating_duration_since(began))));
    }
    waits.sort_unstable();
    Ok(Figures { took, memory_mib, command_cpu, replicas_cpu, waits })
}

impl Figures {
    /// Returns the wait that this many of 1,000 messages have not exceeded.
    fn wait(&self, per_mille: usize) -> Duration {
        self.waits[(self.waits.len() - 1) * per_mille / 1_000].0
    }

    fn print(&self, messages: u64, program: &Path) {
        let [seconds, command_cpu, replicas_cpu, longest_at] =
            [self.took, self.command_cpu, self.replicas_cpu, self.waits[self.waits.len() - 1].1]
                .map(|time| time.as_secs_f64());
        let [p99, p999, longest] = [990, 999, 1_000].map(|per_mille| self.wait(per_mille).as_millis());
        println!(
            "import|messages={messages}|seconds={seconds:.1}|memory_mib={}|sent={}|p99_wait_ms={p99}|longest_wait_ms={longest}|\
            longest_wait_at_s={longest_at:.1}|p999_wait_ms={p999}|per_second={:.0}|command_cpu_s={command_cpu:.1}|\
            replicas_cpu_s={replicas_cpu:.1}|program={}",
            self.memory_mib,
            self.waits.len(),
            messages as f64 / seconds,
            program.display()
        );
    }
}

/// Returns the most memory that a running process has had so far.
fn peak_memory_mib(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?.split_whitespace().next()?;
    kib.parse::<u64>().ok().map(|kib| kib >> 10)
}

/// Writes an unpacked Slack export in which all chats are in use on the same days, so that their messages must be interleaved.
fn write_export(top: &Path, messages: u64) -> anyhow::Result<()> {
    let list = |items: &mut dyn Iterator<Item = String>| format!("[{}]", items.collect::<Vec<_>>().join(",\n"));
    let everyone = list(&mut (0..PEOPLE).map(|n| format!(r#""U{n}""#)));
    fs::create_dir_all(top)?;
    fs::write(top.join("users.json"), list(&mut (0..PEOPLE).map(|n| format!(r#"{{"id":"U{n}","name":"user{n}"}}"#))))?;
    let room = |n| format!(r#"{{"id":"C{n}","name":"chat{n}","members":{everyone}}}"#);
    fs::write(top.join("channels.json"), list(&mut (0..ROOMS).map(room)))?;
    let direct = |n| format!(r#"{{"id":"chat{n}","members":["U0","U{n}"]}}"#);
    fs::write(top.join("dms.json"), list(&mut (ROOMS..ROOMS + DIRECT_CHATS).map(direct)))?;
    for file in 0..messages.div_ceil(DAY_MESSAGES) {
        let chat = file % (ROOMS + DIRECT_CHATS);
        let day = file / (ROOMS + DIRECT_CHATS);
        let time = |n: u64| format!("{}.{chat:03}000", 1_400_000_000 + day * 86_400 + n * 600);
        let message = |n: u64| {
            let user = if chat < ROOMS { fastrand::u64(..PEOPLE) } else { chat * fastrand::u64(..2) };
            let words: String = (0..12).map(|_| format!(" word{}", fastrand::u32(..20_000))).collect();
            let mut json = format!(r#"{{"type":"message","ts":"{}","user":"U{user}","text":"<@U1>{words}""#, time(n));
            match n % 10 {
                3 => write!(json, r#","thread_ts":"{}""#, time(n - 3)),
                7 => write!(json, r#","reactions":[{{"name":"+1","users":["U0"]}}]"#),
                _ => Ok(()),
            }
            .expect("a String takes any text");
            json + "}"
        };
        let directory = top.join(format!("chat{chat}"));
        fs::create_dir_all(&directory)?;
        let count = DAY_MESSAGES.min(messages - file * DAY_MESSAGES);
        fs::write(directory.join(format!("{day:05}.json")), list(&mut (0..count).map(message)))?;
    }
    Ok(())
}
