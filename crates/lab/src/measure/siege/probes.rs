//! Additional measurements during some attacks.

use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::thread::{self, ScopedJoinHandle};
use std::time::{Duration, Instant};

use anyhow::Context;
use drill::{Cluster, LineClient, Reply, Status};

use super::context::{AttackContext, SOURCE};
use super::verdict::Figures;
use super::{paging_probe, sign_in_probe};
use crate::{http, proc};

/// How many honest users log in during an attack, from their own address and from the attacker's.
pub const LOGINS: u32 = 79;
/// The shortest time over which the logins are spread. In less, hashing their passwords would itself overload a small host.
const LOGINS_TIME_MIN: Duration = Duration::from_secs(30);
/// The time after which a login counts as failed.
const LOGIN_WAIT: Duration = Duration::from_secs(3);
/// The time limit for the answer to an alert, which is Alertmanager's.
const ALERT_WAIT: Duration = Duration::from_secs(10);
const ALERT_PAUSE: Duration = Duration::from_millis(100);
/// The account whose mail comes faster than it is read.
pub const VICTIM: &str = "victim";
const BACKLOG_MESSAGES: usize = 300;
/// The length of each message to the victim.
pub const TEXT_BYTES: usize = 1_000;
/// How fast the victim reads.
const READ_BYTES_PER_SECOND: f64 = 256.0 * 1024.0;
/// The victim asks for its backlog this long after its login, when it is behind its new mail.
const BEHIND_AFTER: Duration = Duration::from_secs(1);
const RECEIVE_BYTES: usize = 64 << 10;
/// The victim's TCP segment size, as on a real network. Loopback packets are so large that the kernel would keep megabytes for a slow
/// reader.
const SEGMENT_BYTES: u32 = 1_400;

/// An additional measurement that runs during an attack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    None,
    /// Whether honest users can log in with their passwords.
    Logins,
    /// Whether `deliver` is answered.
    Deliver,
    /// How long a user at the leader's IRC port waits for the echo of a message.
    IrcUser,
    /// How long a follower that was killed and started takes to be linked again.
    Restart,
    /// Whether the alerts of a program are stored, at each replica.
    Alerts,
    AlertsAndLogins,
    /// How soon the incidents of an honest team are paged.
    Pages,
    /// Whether honest people can sign in through a slow provider.
    SignIns,
}

/// Creates the accounts for [`Probe::Logins`], one after the other: each password takes its time.
pub fn create_login_accounts(context: &AttackContext) -> anyhow::Result<()> {
    (0..LOGINS).try_for_each(|n| context.prepare([format!("1|guest{n}|secret")]).map(drop))
}

/// Returns the requests that fill the mailbox for [`Probe::Deliver`].
pub fn backlog() -> impl Iterator<Item = String> {
    let accounts = [format!("1|{VICTIM}"), "1|flooder".to_owned()];
    accounts.into_iter().chain((0..BACKLOG_MESSAGES).map(|_| format!("5|{VICTIM}|{}", "x".repeat(TEXT_BYTES))))
}

impl Probe {
    /// Returns how long an attack must last for this measurement.
    pub fn minimum_time(self) -> Duration {
        if matches!(self, Self::Logins | Self::AlertsAndLogins) { LOGINS_TIME_MIN } else { Duration::ZERO }
    }

    /// Creates the accounts and rooms that the probe needs, before the attack is prepared.
    pub fn prepare(self, cluster: &Cluster) -> anyhow::Result<()> {
        if matches!(self, Self::Alerts | Self::AlertsAndLogins) {
            let mut client = cluster.connect(cluster.ids()[0], ALERT_WAIT)?;
            ["create|monitor", "join|#ops"].into_iter().try_for_each(|line| client.request_ok(line).map(drop))?;
        }
        if self == Self::Pages {
            paging_probe::prepare(cluster)?;
        }
        Ok(())
    }

    /// Measures for at most `time`. `follower` is the replica that may be restarted.
    pub fn measure(self, cluster: &mut Cluster, leader: u16, follower: u16, time: Duration) -> anyhow::Result<Figures> {
        Ok(match self {
            Self::None => Vec::new(),
            Self::IrcUser => {
                let address = cluster.port(leader, "irc_port").context("it has an IRC port")?;
                let waited = irc_user(address, time).inspect_err(|error| eprintln!("the IRC user: {error:#}"));
                vec![("irc_p999_ms", seconds(waited.ok()) * 1000.0)]
            }
            Self::Logins => logins(cluster.address(leader), time),
            Self::Deliver => vec![("deliver_s", seconds(deliver(cluster.address(leader), time)?))],
            Self::Alerts => alerts(cluster, time),
            Self::AlertsAndLogins => {
                let address = cluster.address(leader);
                let logins = thread::spawn(move || logins(address, time));
                [alerts(cluster, time), logins.join().expect("a login does not panic")].concat()
            }
            Self::Pages => paging_probe::measure(cluster, leader, time)?,
            Self::SignIns => sign_in_probe::measure(cluster, leader, time),
            Self::Restart => {
                let is_up = |status: &Status| status.replica(follower).is_some_and(|replica| replica.up);
                // By then the attacker's connections wait at all ports.
                drill::pass(time / 3);
                cluster.kill(follower)?;
                cluster.await_state("the follower is down", |status| !is_up(status))?;
                let since = Instant::now();
                cluster.spawn(follower)?;
                let linked = cluster.await_state_within("the follower is linked again", time, is_up);
                vec![("linked_s", seconds(linked.ok().map(|_| since.elapsed())))]
            }
        })
    }
}

/// Converts a time to a figure in seconds. `None`, for an event that did not happen in time, becomes infinity.
fn seconds(took: Option<Duration>) -> f64 {
    took.map_or(f64::INFINITY, |took| took.as_secs_f64())
}

/// Posts to the replicas in turn. Every fourth notification is a long one.
fn alerts(cluster: &Cluster, time: Duration) -> Figures {
    let web_ports = cluster.ids().into_iter().filter_map(|id| cluster.port(id, "web_port")).cycle();
    let end = Instant::now() + time;
    let mut sent = 0;
    let mut refused = 0;
    let mut worst = Duration::ZERO;
    for (n, at) in web_ports.enumerate().take_while(|_| Instant::now() < end) {
        let alert = |host| format!(r#"{{"status":"firing","labels":{{"alertname":"Down{n}","instance":"db{host}"}}}}"#);
        let alerts: Vec<String> = (0..if n % 4 == 0 { 400 } else { 1 }).map(alert).collect();
        let body = format!(r#"{{"receiver":"ops","alerts":[{}]}}"#, alerts.join(","));
        let since = Instant::now();
        if let Err(error) = http::send(at, "POST /rooms/ops", "monitor", body.as_bytes(), ALERT_WAIT) {
            eprintln!("an alert: {error:#}");
            refused += 1;
        }
        sent += 1;
        worst = worst.max(since.elapsed());
        drill::pass(ALERT_PAUSE);
    }
    vec![("alerts", sent.into()), ("alerts_refused", refused.into()), ("alert_max_ms", worst.as_secs_f64() * 1000.0)]
}

/// Logs in, and sends messages at the pace of the other honest users. Returns the 99.9th percentile of the time until their echo.
fn irc_user(address: SocketAddr, time: Duration) -> anyhow::Result<Duration> {
    let end = Instant::now() + time;
    let mut stream = BufReader::new(connect(address, Ipv4Addr::LOCALHOST, None)?);
    stream.get_ref().set_read_timeout(Some(ALERT_WAIT))?;
    let mut ask = |commands: &str, wanted: &str| {
        let since = Instant::now();
        let mut line = String::new();
        stream.get_mut().write_all(commands.as_bytes())?;
        while !line.contains(wanted) {
            line.clear();
            anyhow::ensure!(stream.read_line(&mut line)? > 0, "a replica closed the connection");
        }
        Ok(since.elapsed())
    };
    ask("CAP REQ :echo-message\r\nNICK honest\r\nUSER u 0 * :u\r\nCAP END\r\nJOIN #honest\r\n", " 366 ")?;
    let mut waits = Vec::new();
    while Instant::now() < end {
        waits.push(ask("PRIVMSG #honest :hello\r\n", " PRIVMSG #honest ")?);
        drill::pass(super::PACE);
    }
    waits.sort_unstable();
    waits.get(waits.len() * 999 / 1000).copied().context("the login took the whole time")
}

/// Counts how many of [`LOGINS`] succeed, spread over the time: from an address of their own, and from the attacker's.
fn logins(address: SocketAddr, time: Duration) -> Figures {
    let begun = Instant::now();
    let succeeds = |source: Ipv4Addr, n: u32| {
        drill::pass((time * n / LOGINS).saturating_sub(begun.elapsed()));
        let since = Instant::now();
        log_in(address, source, n).is_ok() && since.elapsed() <= LOGIN_WAIT
    };
    thread::scope(|scope| {
        let spawn_all = |source| Vec::from_iter((0..LOGINS).map(|n| scope.spawn(move || succeeds(source, n))));
        let all = [("logins", spawn_all(Ipv4Addr::LOCALHOST)), ("logins_same_address", spawn_all(SOURCE))];
        let count = |login: ScopedJoinHandle<'_, bool>| u32::from(login.join().expect("a login does not panic"));
        all.map(|(name, logins)| (name, logins.into_iter().map(count).sum::<u32>().into())).into()
    })
}

fn log_in(address: SocketAddr, source: Ipv4Addr, n: u32) -> anyhow::Result<Reply> {
    Ok(LineClient::greet(connect(address, source, None)?, LOGIN_WAIT)?.request_ok(&format!("2|guest{n}|secret"))?)
}

/// Measures how long `deliver` takes for a slow reader. Returns `None` if it is not answered in time.
fn deliver(address: SocketAddr, time: Duration) -> anyhow::Result<Option<Duration>> {
    let mut stream = connect(address, Ipv4Addr::LOCALHOST, Some(RECEIVE_BYTES))?;
    stream.set_read_timeout(Some(time))?;
    stream.write_all(format!("2|{VICTIM}\n").as_bytes())?;
    let since = Instant::now();
    let mut asked = None;
    let mut answers = BufReader::new(stream.try_clone()?);
    let mut line = Vec::new();
    let mut read = 0;
    while since.elapsed() < time {
        if asked.is_none() && since.elapsed() >= BEHIND_AFTER {
            stream.write_all(b"6|\n")?;
            asked = Some(Instant::now());
        }
        line.clear();
        // Silence until the end, or the end of the connection: no answer.
        let Ok(1..) = answers.read_until(b'\n', &mut line) else { return Ok(None) };
        if line.starts_with(b"ok|deliver|") {
            return Ok(asked.map(|asked| asked.elapsed()));
        }
        read += line.len();
        drill::pass(Duration::from_secs_f64(read as f64 / READ_BYTES_PER_SECOND).saturating_sub(since.elapsed()));
    }
    Ok(None)
}

fn connect(to: SocketAddr, source: Ipv4Addr, receive_bytes: Option<usize>) -> anyhow::Result<TcpStream> {
    let socket = proc::socket_at(source, receive_bytes)?;
    if receive_bytes.is_some() {
        socket.set_tcp_mss(SEGMENT_BYTES)?;
    }
    socket.connect_timeout(&to.into(), LOGIN_WAIT).context("connect")?;
    Ok(socket.into())
}
