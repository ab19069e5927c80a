//! Connects to `host:port`, also while DNS is slow or down.
//!
//! - Lookups run on detached threads, one for each name at a time. One that hangs does not delay the exit of the process.
//! - A successful lookup is authoritative. While lookups fail or hang, the last working address and the last answer are used.
//! - These addresses can be kept in a file, so that they outlast the process.

mod names;
#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Condvar, LazyLock, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use std::{fmt, thread};

use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{timeout, timeout_at};

use names::{NameTable, Resolution};

/// How long a connection attempt may go unanswered before the next address is tried in parallel. It is the value that
/// RFC 8305 recommends.
pub(crate) const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// The maximum number of bytes that are read from a file of saved addresses.
const FILE_BYTES_MAX: u64 = 256 << 10;

type LookupFunction = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// An attempt to connect to a server in another way than at its own address, such as through a tunnel.
pub type Detour = Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>;

type DetourFunction = dyn Fn(&str, Duration) -> Option<Detour> + Send + Sync;

/// Looks up host names, and remembers their addresses. Clones share what they know.
#[derive(Clone)]
pub struct Resolver(Arc<ResolverState>);

struct ResolverState {
    lookup: Box<LookupFunction>,
    names: Mutex<NameTable>,
    /// Wakes the threads that wait for a lookup.
    changed_for_threads: Condvar,
    /// Wakes the tasks that wait for a lookup.
    changed_for_tasks: watch::Sender<()>,
    /// Where the addresses are saved.
    file: OnceLock<PathBuf>,
    detours: OnceLock<Box<DetourFunction>>,
}

impl fmt::Debug for Resolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resolver").finish_non_exhaustive()
    }
}

impl Resolver {
    /// The resolver that all clients of this process use. It uses the operating system's name lookup.
    pub fn global() -> &'static Resolver {
        static GLOBAL: LazyLock<Resolver> =
            LazyLock::new(|| Resolver::with_lookup(|host| Ok((host, 0).to_socket_addrs()?.collect())));
        &GLOBAL
    }

    /// A separate resolver that looks up a host with this function. The function may block, and the port numbers that it returns are
    /// ignored.
    pub fn with_lookup(lookup: impl Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync + 'static) -> Resolver {
        Resolver(Arc::new(ResolverState {
            lookup: Box::new(lookup),
            names: Mutex::default(),
            changed_for_threads: Condvar::new(),
            changed_for_tasks: watch::Sender::new(()),
            file: OnceLock::new(),
            detours: OnceLock::new(),
        }))
    }

    /// Reads the addresses that a process has saved in this file. A missing or damaged file is ignored.
    pub fn load(&self, file: &Path) {
        let mut bytes = Vec::new();
        if file.is_file() && File::open(file).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)).is_ok()
        {
            self.names().load(&String::from_utf8_lossy(&bytes));
        }
    }

    /// From now on, saves the addresses in this file when they change. Errors are ignored, because the file is only a fallback. Only
    /// the first file that is named is used.
    pub fn save_to(&self, file: &Path) {
        self.0.file.get_or_init(|| file.to_owned());
        self.save_in_background();
    }

    /// From now on, [`Resolver::connect`] first passes its arguments to `find`, and awaits the detour if there is one. Only the first
    /// function that is given is used.
    pub fn use_detours(&self, find: impl Fn(&str, Duration) -> Option<Detour> + Send + Sync + 'static) {
        self.0.detours.get_or_init(|| Box::new(find));
    }

    /// Connects to `server`, which is `host:port`. If the name has several addresses, the next one is tried when one fails or is silent
    /// for 250 ms. `limit` does not include the wait for a lookup, which is at most 12 s.
    pub async fn connect(&self, server: &str, limit: Duration) -> io::Result<TcpStream> {
        match self.0.detours.get().and_then(|find| find(server, limit)) {
            Some(detour) => detour.await,
            None => self.connect_directly(server, limit).await,
        }
    }

    /// Connects like [`Resolver::connect`], but takes no detour.
    pub async fn connect_directly(&self, server: &str, limit: Duration) -> io::Result<TcpStream> {
        if let Ok(address) = server.parse() {
            return connect_to_any(&[address], limit).await;
        }
        let (host, port) = split(server)?;
        let tried = self.addresses(server).await?;
        let found_elsewhere = async {
            let found = self.wait(|names, _| names.other_addresses(host, &tried)).await?;
            Ok::<_, io::Error>(with_port(found, port))
        };
        let connected = tokio::select! {
            biased;
            Ok(found) = found_elsewhere => connect_to_any(&found, limit).await,
            connected = connect_to_any(&tried, limit) => match connected {
                Ok(stream) => Ok(stream),
                Err(error) => match self.wait(|names, now| names.second_chance(host, &tried, now)).await {
                    Ok(found) => connect_to_any(&with_port(found, port), limit).await,
                    Err(_) => Err(error),
                },
            },
        };
        let stream = connected.map_err(|error| match self.lookup_problem(server) {
            Some(problem) => io::Error::new(error.kind(), format!("{error} at its last known address; {problem}")),
            None => error,
        })?;
        self.names().connected(host, stream.peer_addr()?);
        self.wake_waiters();
        self.save_in_background();
        Ok(stream)
    }

    /// Returns the addresses to try for `server`, which is `host:port`. If some are remembered, this waits at most 200 ms for a lookup.
    pub async fn addresses(&self, server: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = server.parse() {
            return Ok(vec![address]);
        }
        let (host, port) = split(server)?;
        self.start_lookup(host, NameTable::begin_if_due);
        Ok(with_port(self.wait(|names, now| names.usable(host, now)).await?, port))
    }

    /// Returns the addresses to try for `server` like [`Resolver::addresses`], but blocks the thread.
    pub fn addresses_blocking(&self, server: &str) -> io::Result<Vec<SocketAddr>> {
        self.wait_blocking(server, NameTable::begin_if_due, NameTable::usable)
    }

    /// Looks up `server` now, or joins the lookup that is running. Never returns a remembered address.
    pub async fn look_up(&self, server: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = server.parse() {
            return Ok(vec![address]);
        }
        let (host, port) = split(server)?;
        self.start_lookup(host, NameTable::begin);
        Ok(with_port(self.wait(|names, now| names.answer(host, now)).await?, port))
    }

    /// Looks up `server` like [`Resolver::look_up`], but blocks the thread.
    pub fn look_up_blocking(&self, server: &str) -> io::Result<Vec<SocketAddr>> {
        self.wait_blocking(server, NameTable::begin, NameTable::answer)
    }

    /// Waits until one of these servers has an address, or all lookups have failed.
    pub async fn wait_for_any(&self, servers: &[String]) {
        let mut lookups = JoinSet::new();
        for server in servers {
            let resolver = self.clone();
            let server = server.clone();
            lookups.spawn(async move { resolver.addresses(&server).await.is_ok() });
        }
        while let Some(Ok(false)) = lookups.join_next().await {}
    }

    /// The addresses of `server` that are known now, without a lookup.
    pub fn known(&self, server: &str) -> Vec<SocketAddr> {
        if let Ok(address) = server.parse() {
            return vec![address];
        }
        split(server).map(|(host, port)| with_port(self.names().known(host), port)).unwrap_or_default()
    }

    /// Describes the lookup of `server` if it has failed, or is overdue.
    pub fn lookup_problem(&self, server: &str) -> Option<String> {
        self.names().problem(split(server).ok()?.0, Instant::now())
    }

    fn names(&self) -> MutexGuard<'_, NameTable> {
        self.0.names.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a thread for the lookup if `begin` returns true.
    fn start_lookup(&self, host: &str, begin: fn(&mut NameTable, &str, Instant) -> bool) {
        if !begin(&mut self.names(), host, Instant::now()) {
            return;
        }
        let resolver = self.clone();
        let name = host.to_owned();
        let started = thread::Builder::new().name("dns-lookup".to_owned()).spawn(move || {
            resolver.finish_lookup(&name, (resolver.0.lookup)(&name));
            resolver.save_in_background();
        });
        if let Err(error) = started {
            self.finish_lookup(host, Err(error));
        }
    }

    fn finish_lookup(&self, host: &str, result: io::Result<Vec<SocketAddr>>) {
        self.names().finish(host, result.map_err(|error| error.to_string()), Instant::now());
        self.wake_waiters();
    }

    fn wake_waiters(&self) {
        self.0.changed_for_threads.notify_all();
        self.0.changed_for_tasks.send_replace(());
    }

    /// Waits until `decide` has a result.
    async fn wait(&self, decide: impl Fn(&NameTable, Instant) -> Resolution) -> io::Result<Vec<SocketAddr>> {
        let mut changed = self.0.changed_for_tasks.subscribe();
        loop {
            let resolution = decide(&self.names(), Instant::now());
            match resolution {
                Resolution::Found(addresses) => return Ok(addresses),
                Resolution::Failed(why) => return Err(io::Error::new(io::ErrorKind::NotFound, why)),
                Resolution::WaitUntil(deadline) => drop(timeout_at(deadline.into(), changed.changed()).await),
                Resolution::Wait => drop(changed.changed().await),
            }
        }
    }

    fn wait_blocking(
        &self,
        server: &str,
        begin: fn(&mut NameTable, &str, Instant) -> bool,
        decide: fn(&NameTable, &str, Instant) -> Resolution,
    ) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = server.parse() {
            return Ok(vec![address]);
        }
        let (host, port) = split(server)?;
        self.start_lookup(host, begin);
        let mut names = self.names();
        let changed = &self.0.changed_for_threads;
        loop {
            let now = Instant::now();
            let limit = match decide(&names, host, now) {
                Resolution::Found(addresses) => return Ok(with_port(addresses, port)),
                Resolution::Failed(why) => return Err(io::Error::new(io::ErrorKind::NotFound, why)),
                Resolution::WaitUntil(deadline) => deadline.saturating_duration_since(now),
                Resolution::Wait => Duration::MAX,
            };
            names = changed.wait_timeout(names, limit).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Starts a thread that saves the addresses, if they have changed. There is only one at a time, because a disk can hang.
    fn save_in_background(&self) {
        let Some(file) = self.0.file.get() else { return };
        if !self.names().begin_saving() {
            return;
        }
        let resolver = self.clone();
        let file = file.clone();
        if thread::Builder::new().name("dns-save".to_owned()).spawn(move || resolver.save(&file)).is_err() {
            self.names().saving_failed();
        }
    }

    fn save(&self, file: &Path) {
        // Other lookups may end during a write.
        loop {
            let Some(text) = self.names().next_to_save() else { return };
            if replace_file(file, &text).is_err() {
                self.names().saving_failed();
                return;
            }
        }
    }
}

/// Replaces the file, so that a reader sees the old text or the new one.
fn replace_file(path: &Path, text: &str) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    let draft = path.with_extension("new");
    fs::write(&draft, text)?;
    fs::rename(draft, path)
}

fn split(server: &str) -> io::Result<(&str, u16)> {
    let invalid = || io::Error::new(io::ErrorKind::InvalidInput, "the address is not of the form host:port");
    let (host, port) = server.rsplit_once(':').ok_or_else(invalid)?;
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    Ok((bare.unwrap_or(host), port.parse().map_err(|_| invalid())?))
}

fn with_port(mut addresses: Vec<SocketAddr>, port: u16) -> Vec<SocketAddr> {
    for address in &mut addresses {
        address.set_port(port);
    }
    addresses
}

/// Connects to the first address that accepts. Fails with the last error when all have failed.
async fn connect_to_any(addresses: &[SocketAddr], limit: Duration) -> io::Result<TcpStream> {
    let racing = async {
        let mut addresses = addresses.iter().copied();
        let mut last = io::Error::new(io::ErrorKind::NotFound, "its name has no address");
        // Dropped with all that are still connecting.
        let mut connecting = JoinSet::new();
        loop {
            if let Some(address) = addresses.next() {
                connecting.spawn(TcpStream::connect(address));
            }
            match timeout(NEXT_ADDRESS_AFTER, connecting.join_next()).await {
                Ok(Some(Ok(Ok(stream)))) => return Ok(stream),
                Ok(Some(Ok(Err(error)))) => last = error,
                Ok(Some(Err(error))) => last = error.into(),
                Ok(None) => return Err(last),
                Err(_) => {}
            }
        }
    };
    timeout(limit, racing).await.unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::TimedOut, "it does not answer")))
}
