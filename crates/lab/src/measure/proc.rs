//! Reads the kernel's figures about processes, files and the machine, and prepares sockets and descriptor limits.

use std::fs;
use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::Context;
use drill::{Cluster, pass};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use rustix::time::{ClockId, clock_gettime};
use socket2::{Domain, Socket, Type};

/// The unit in which `/proc` counts processor time, on every Linux.
const TICKS_PER_SECOND: u64 = 100;

/// Returns the processor time that a replica has used so far.
pub fn cpu(cluster: &Cluster, id: u16) -> anyhow::Result<Duration> {
    cpu_of(&cluster.pid(id)?.as_raw_nonzero().to_string())
}

/// Waits for `seconds`, and returns the percentage of a core that each of these replicas has used meanwhile.
pub fn cpu_percent(cluster: &Cluster, ids: &[u16], seconds: u64) -> anyhow::Result<Vec<f64>> {
    let before = ids.iter().map(|id| cpu(cluster, *id)).collect::<Result<Vec<_>, _>>()?;
    pass(Duration::from_secs(seconds));
    ids.iter()
        .zip(before)
        .map(|(id, before)| Ok((cpu(cluster, *id)? - before).as_secs_f64() * 100.0 / seconds as f64))
        .collect()
}

/// Returns the processor time that a process has used so far.
pub fn cpu_of(pid: &str) -> anyhow::Result<Duration> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(')').context("the program's name stands in parentheses")?;
    // Fields 14 and 15 of the whole line: in user mode, and in the kernel.
    let ticks: u64 = fields.split_whitespace().skip(11).take(2).map(|field| field.parse().unwrap_or(0)).sum();
    Ok(Duration::from_millis(ticks * 1000 / TICKS_PER_SECOND))
}

/// Returns the processor time of the threads that a process has now. Unlike [`cpu_of`], it is exact to well below a millisecond.
pub fn cpu_of_threads(pid: &str) -> anyhow::Result<Duration> {
    let threads = fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
    let stats = threads.filter_map(|thread| fs::read_to_string(thread.path().join("schedstat")).ok());
    Ok(Duration::from_nanos(stats.filter_map(|stat| stat.split(' ').next()?.parse::<u64>().ok()).sum()))
}

/// Returns the exact processor time of the calling thread.
pub fn cpu_of_this_thread() -> anyhow::Result<Duration> {
    Ok(clock_gettime(ClockId::ThreadCPUTime).try_into()?)
}

/// Returns the resident memory of a process.
pub fn resident_kib(pid: &str) -> anyhow::Result<u64> {
    status_number(pid, "VmRSS:")
}

/// Returns by how much the resident memory of a process has grown at most during `work`.
pub fn peak_growth_kib(pid: &str, work: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<u64> {
    const RESET_PEAK: &str = "5";
    fs::write(format!("/proc/{pid}/clear_refs"), RESET_PEAK)?;
    let before = resident_kib(pid)?;
    work()?;
    Ok(status_number(pid, "VmHWM:")?.saturating_sub(before))
}

fn status_number(pid: &str, name: &str) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    Ok(status.split_whitespace().skip_while(|word| *word != name).nth(1).context("the process has ended")?.parse()?)
}

/// Returns for how long the hypervisor has kept this machine's cores from running so far, summed over the cores.
pub fn stolen_time() -> anyhow::Result<Duration> {
    let stat = fs::read_to_string("/proc/stat")?;
    let ticks: u64 = stat.split_whitespace().nth(8).context("the eighth number is the stolen time")?.parse()?;
    Ok(Duration::from_millis(ticks * 1000 / TICKS_PER_SECOND))
}

/// Confines a replica to one core, and moves the other replicas to the remaining cores, as if they had other hosts.
pub fn confine_to_one_core(cluster: &Cluster, confined: u16) -> anyhow::Result<()> {
    let number = sched_getcpu();
    let mut core = CpuSet::new();
    core.set(number);
    let mut others = sched_getaffinity(None)?;
    if others.count() > 1 {
        others.unset(number);
    }
    for id in cluster.ids() {
        // Threads that start later inherit their cores.
        for thread in fs::read_dir(format!("/proc/{}/task", cluster.pid(id)?.as_raw_nonzero()))? {
            let thread = Pid::from_raw(thread?.file_name().to_string_lossy().parse()?);
            sched_setaffinity(thread, if id == confined { &core } else { &others })?;
        }
    }
    Ok(())
}

/// Returns the machine's load averages over 1, 5 and 15 minutes, separated by spaces.
pub fn load_average() -> anyhow::Result<String> {
    let text = fs::read_to_string("/proc/loadavg")?;
    Ok(text.split_whitespace().take(3).collect::<Vec<_>>().join(" "))
}

/// Returns the total size of the files in a replica's data directory whose names begin with `prefix`.
pub fn bytes_in(cluster: &Cluster, id: u16, prefix: &str) -> anyhow::Result<u64> {
    let files = fs::read_dir(cluster.data_dir(id))?.flatten();
    files
        .filter(|file| file.file_name().to_string_lossy().starts_with(prefix))
        .map(|file| Ok(file.metadata()?.len()))
        .sum()
}

/// Syncs a small file again and again for `time`, and returns the longest wait.
pub fn longest_disk_wait(time: Duration) -> anyhow::Result<Duration> {
    const PAUSE: Duration = Duration::from_millis(20);
    let mut file = tempfile::tempfile()?;
    let end = Instant::now() + time;
    let mut longest = Duration::ZERO;
    while Instant::now() < end {
        longest = longest.max(time_synced_write(&mut file)?);
        drill::pass(PAUSE);
    }
    Ok(longest)
}

fn time_synced_write(file: &mut std::fs::File) -> anyhow::Result<Duration> {
    let begun = Instant::now();
    file.write_all(&[0; 4096])?;
    file.sync_data()?;
    Ok(begun.elapsed())
}

/// Waits until writes to the disk are quick again. What was written and removed before can make them slow for some seconds, also after
/// a `sync`.
pub fn settle_disk() -> anyhow::Result<()> {
    const SLOW: Duration = Duration::from_millis(50);
    const QUIET: Duration = Duration::from_secs(3);
    const WAIT_MAX: Duration = Duration::from_secs(60);
    rustix::fs::sync();
    let mut file = tempfile::tempfile()?;
    let begun = Instant::now();
    let mut quiet_since = Instant::now();
    while quiet_since.elapsed() < QUIET {
        anyhow::ensure!(begun.elapsed() < WAIT_MAX, "the disk is busy with something else: a write took over {SLOW:?}");
        if time_synced_write(&mut file)? > SLOW {
            quiet_since = Instant::now();
        }
        pass(Duration::from_millis(10));
    }
    Ok(())
}

/// Returns the bytes of kernel memory that all TCP connections of the machine hold.
pub fn kernel_tcp_bytes() -> anyhow::Result<u64> {
    const PAGE_BYTES: u64 = 4096;
    let text = fs::read_to_string("/proc/net/sockstat")?;
    let pages =
        text.lines().find(|line| line.starts_with("TCP:")).and_then(|line| line.rsplit(' ').next()?.parse().ok());
    Ok(pages.map_or(0, |pages: u64| pages * PAGE_BYTES))
}

/// Raises the descriptor limit of this process and its children, and returns how many of the `wanted` connections it allows.
pub fn raise_descriptor_limit(wanted: usize) -> anyhow::Result<usize> {
    /// More than the descriptors that a replica reserves for its files, links and pages.
    const DESCRIPTORS_BESIDE: usize = 1_000;
    let needed = (wanted + DESCRIPTORS_BESIDE) as u64;
    let limit = getrlimit(Resource::Nofile);
    let with = |maximum: Option<u64>| setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    // Beyond the hard limit only root may go.
    if limit.maximum.is_none_or(|maximum| maximum >= needed) || with(Some(needed)).is_ok() {
        with(limit.maximum.max(Some(needed)))?;
        return Ok(wanted);
    }
    with(limit.maximum)?;
    let possible = usize::try_from(limit.maximum.unwrap_or(needed))?.saturating_sub(DESCRIPTORS_BESIDE);
    println!("{possible} connections only: the hard limit of `ulimit -n` is {}", possible + DESCRIPTORS_BESIDE);
    Ok(possible.min(wanted))
}

/// Creates a TCP socket that is bound to the loopback address `source`, optionally with a receive buffer of this size.
pub fn socket_at(source: Ipv4Addr, receive_bytes: Option<usize>) -> anyhow::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((source, 0)).into())?;
    receive_bytes.map(|bytes| socket.set_recv_buffer_size(bytes)).transpose()?;
    Ok(socket)
}
