//! Measures the import of a large Slack export into three replicas: its time, the command's memory, and how long other users wait.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use drill::load::{Load, Pace};
use drill::{Cluster, ClusterOptions, KeyedWriter, pass};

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

#[derive(clap::Args)]
pub struct Args {
    /// The number of messages in the export. A fifth are direct messages, a tenth are replies, and a tenth have a reaction.
    #[arg(long, default_value_t = 1_000_000)]
    messages: u64,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let cluster = Cluster::start(&binary()?, &ClusterOptions { replicas: 3, ..ClusterOptions::default() })?;
    let export = cluster.dir().join("export");
    write_export(&export, args.messages)?;
    proc::settle_disk()?;
    cluster.connect(1, ANSWER_WAIT)?.request_with_retries("1|reader")?;
    let mut loads = Vec::new();
    for id in cluster.ids() {
        cluster.connect(id, ANSWER_WAIT)?.request_with_retries(&format!("1|writer{id}"))?;
        let writer = KeyedWriter::new(&format!("writer{id}"), "reader", cluster.addresses(&[id]));
        loads.push(Load::start(writer, Pace::STEADY, 1));
    }

    let began = Instant::now();
    let time_max = TIME_MAX.mul_f64((args.messages as f64 / 1e6).max(1.0));
    let mut command = Command::new(binary()?);
    command.arg("import").arg(&export).arg("--config").arg(cluster.config());
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let mut memory_mib = 0;
    while child.try_wait()?.is_none() {
        memory_mib = memory_mib.max(peak_memory_mib(child.id()).unwrap_or(0));
        if began.elapsed() > 5 * time_max {
            child.kill()?;
        }
        pass(Duration::from_millis(100));
    }
    let took = began.elapsed();
    let output = child.wait_with_output()?;
    let report = String::from_utf8(output.stdout)?;
    anyhow::ensure!(output.status.success(), "`plainsong import` ended with {}", output.status);
    anyhow::ensure!(report.contains(&format!("messages\t{}\n", args.messages)), "the report is wrong: {report}");

    let mut waits = Vec::new();
    for load in loads {
        let written = load.finish();
        anyhow::ensure!(written.gave_up.is_none(), "a client gave up: {:?}", written.gave_up);
        waits.extend(written.sent.iter().map(|sent| (sent.acked - sent.began, sent.began)));
    }
    waits.sort_unstable();
    let [(p99, _), (longest, longest_at)] = [waits.len() * 99 / 100, waits.len() - 1].map(|at| waits[at]);
    println!(
        "import|messages={}|seconds={:.1}|memory_mib={memory_mib}|sent={}|p99_wait_ms={}|longest_wait_ms={}|longest_wait_at_s={:.1}",
        args.messages,
        took.as_secs_f64(),
        waits.len(),
        p99.as_millis(),
        longest.as_millis(),
        longest_at.saturating_duration_since(began).as_secs_f64()
    );
    anyhow::ensure!(took <= time_max && memory_mib <= MEMORY_MIB_MAX && longest < WAIT_MAX, "a limit was exceeded");
    Ok(())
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
