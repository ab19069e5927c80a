//! Carries connections to a host's private ports over the standard input and output of one command, such as `ssh HOST plainsong …`.
//!
//! `--via` can be any prefix, so the forwarding of `ssh` is not available. All connections share one login, because an import opens
//! thousands, and firewalls limit the rate of logins.
//!
//! The *relay*, which is the end on the host, first prints [`GREETING`]. After that, both ends send frames: a connection's number in four
//! bytes, a kind in one, a length in four, and that many bytes.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread;
use std::time::Duration;

use tokio::sync::{oneshot, watch};

use crate::shell::template::detached_shell;

const GREETING: &str = "plainsong relay 1";
/// How much a login script may print before the greeting, and how much of the command's errors is read.
const BANNER_BYTES_MAX: u64 = 64 << 10;
const FRAME_BYTES_MAX: usize = 64 << 10;
const CONNECTIONS_MAX: usize = 256;
/// How long a connection that does not read may hold up the others, before it is closed.
const WRITE_MAX: Duration = Duration::from_secs(20);
/// How long to wait for the errors of a command that has ended. A process that it has left behind may keep the pipe open.
const ERRORS_WITHIN: Duration = Duration::from_millis(300);

/// Asks the relay to connect to the address in the frame.
const OPEN: u8 = 0;
const OPENED: u8 = 1;
/// The relay cannot connect. The frame says why.
const REFUSED: u8 = 2;
const DATA: u8 = 3;
/// No more data follows in this direction.
const END: u8 = 4;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// What both ends share: the way to the other end, and the sockets that get its data.
struct Link {
    output: Mutex<Box<dyn Write + Send>>,
    sockets: Mutex<BTreeMap<u32, Arc<TcpStream>>>,
}

impl Link {
    fn new(output: impl Write + Send + 'static) -> Arc<Self> {
        Arc::new(Self { output: Mutex::new(Box::new(output)), sockets: Mutex::default() })
    }

    fn send(&self, id: u32, kind: u8, bytes: &[u8]) -> io::Result<()> {
        let frame = [&id.to_be_bytes()[..], &[kind], &(bytes.len() as u32).to_be_bytes(), bytes].concat();
        let mut output = lock(&self.output);
        output.write_all(&frame).and_then(|()| output.flush())
    }

    fn register(&self, id: u32, socket: TcpStream) -> io::Result<Arc<TcpStream>> {
        socket.set_nodelay(true)?;
        socket.set_write_timeout(Some(WRITE_MAX))?;
        let mut sockets = lock(&self.sockets);
        if sockets.len() >= CONNECTIONS_MAX {
            return Err(io::Error::other("the tunnel has too many connections"));
        }
        Ok(Arc::clone(sockets.entry(id).or_insert(Arc::new(socket))))
    }

    /// Sends what a socket receives, until it is closed.
    fn forward(&self, id: u32, mut socket: &TcpStream) {
        let mut buffer = vec![0; FRAME_BYTES_MAX];
        loop {
            match socket.read(&mut buffer) {
                Ok(count @ 1..) if self.send(id, DATA, &buffer[..count]).is_ok() => {}
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                _ => break,
            }
        }
        // If the other end is gone, the reader of its frames notices that.
        let _ = self.send(id, END, &[]);
    }

    /// Delivers the data in `input` until it ends, and passes all other frames to `on_frame`. Then it closes all sockets.
    fn receive(&self, mut input: impl Read, mut on_frame: impl FnMut(u32, u8, String)) {
        while let Ok((id, kind, bytes)) = read_frame(&mut input) {
            if ![DATA, END].contains(&kind) {
                on_frame(id, kind, String::from_utf8_lossy(&bytes).into_owned());
                continue;
            }
            let Some(socket) = lock(&self.sockets).get(&id).cloned() else { continue };
            if kind == END || (&*socket).write_all(&bytes).is_err() {
                lock(&self.sockets).remove(&id);
                let _ = socket.shutdown(Shutdown::Write);
            }
        }
        for socket in std::mem::take(&mut *lock(&self.sockets)).into_values() {
            let _ = socket.shutdown(Shutdown::Both);
        }
    }
}

fn read_frame(input: &mut impl Read) -> io::Result<(u32, u8, Vec<u8>)> {
    let (mut id, mut kind, mut length) = ([0; 4], [0], [0; 4]);
    for field in [&mut id[..], &mut kind, &mut length] {
        input.read_exact(field)?;
    }
    let length = u32::from_be_bytes(length) as usize;
    if length > FRAME_BYTES_MAX {
        return Err(ErrorKind::InvalidData.into());
    }
    let mut bytes = vec![0; length];
    input.read_exact(&mut bytes)?;
    Ok((u32::from_be_bytes(id), kind[0], bytes))
}

/// Runs the relay until `input` ends.
pub fn relay(input: impl Read, mut output: impl Write + Send + 'static) -> io::Result<()> {
    writeln!(output, "\n{GREETING}")?;
    output.flush()?;
    let link = Link::new(output);
    link.receive(input, |id, _, address| {
        let link = Arc::clone(&link);
        thread::spawn(move || match TcpStream::connect(address).and_then(|socket| link.register(id, socket)) {
            Ok(socket) => link.send(id, OPENED, &[]).map(|()| link.forward(id, &socket)),
            Err(error) => link.send(id, REFUSED, error.to_string().as_bytes()),
        });
    });
    Ok(())
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum State {
    Starting,
    Up,
    /// The command has ended, for this reason.
    Ended(String),
}

/// The end of a tunnel on this machine. Its command ends with this process, because its input is then closed.
pub(super) struct Tunnel {
    link: Arc<Link>,
    state: watch::Sender<State>,
    next_id: AtomicU32,
    /// The connections that wait for the relay's answer.
    opening: Mutex<BTreeMap<u32, oneshot::Sender<io::Result<()>>>>,
}

impl Tunnel {
    /// Runs the shell command `line`, which must start a relay.
    pub fn start(line: &str) -> io::Result<Arc<Self>> {
        let mut child =
            detached_shell(line).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let tunnel = Self::new(child.stdin.take().expect("it is a pipe"));
        let running = Arc::clone(&tunnel);
        thread::spawn(move || running.watch(child));
        Ok(tunnel)
    }

    fn new(output: impl Write + Send + 'static) -> Arc<Self> {
        let state = watch::Sender::new(State::Starting);
        Arc::new(Self { link: Link::new(output), state, next_id: AtomicU32::new(0), opening: Mutex::default() })
    }

    fn watch(&self, mut child: Child) {
        let mut errors = child.stderr.take().expect("it is a pipe").take(BANNER_BYTES_MAX);
        let (sender, printed) = mpsc::channel();
        thread::spawn(move || {
            let mut bytes = Vec::new();
            let _ = errors.read_to_end(&mut bytes);
            sender.send(String::from_utf8_lossy(&bytes).into_owned())
        });
        self.serve(BufReader::new(child.stdout.take().expect("it is a pipe")));
        let printed = printed.recv_timeout(ERRORS_WITHIN).unwrap_or_default();
        let why = printed.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or("the command has ended");
        self.state.send_replace(State::Ended(why.to_owned()));
        lock(&self.opening).clear();
        let _ = child.kill().and_then(|()| child.wait());
    }

    /// Handles the relay's output until it ends.
    fn serve(&self, mut input: impl BufRead) {
        let mut lines = (&mut input).take(BANNER_BYTES_MAX).split(b'\n').map_while(Result::ok);
        if !lines.any(|line| line == GREETING.as_bytes()) {
            return;
        }
        self.state.send_replace(State::Up);
        self.link.receive(input, |id, kind, why| {
            let socket = lock(&self.link.sockets).get(&id).cloned();
            let result = match socket.filter(|_| kind == OPENED) {
                Some(socket) => {
                    let link = Arc::clone(&self.link);
                    thread::spawn(move || link.forward(id, &socket));
                    Ok(())
                }
                None => {
                    lock(&self.link.sockets).remove(&id);
                    Err(io::Error::new(ErrorKind::ConnectionRefused, why))
                }
            };
            if let Some(waiting) = lock(&self.opening).remove(&id) {
                // The caller may have given up.
                let _ = waiting.send(result);
            }
        });
    }

    pub fn has_ended(&self) -> bool {
        matches!(*self.state.borrow(), State::Ended(_))
    }

    /// Waits until the relay has greeted, or fails with the reason why the command has ended.
    pub async fn wait_until_up(&self) -> io::Result<()> {
        match self.state.subscribe().wait_for(|state| *state != State::Starting).await.as_deref() {
            Ok(State::Ended(why)) => Err(io::Error::other(why.clone())),
            _ => Ok(()),
        }
    }

    /// Connects to `address`, as the relay's host sees it.
    pub async fn connect(&self, address: &str) -> io::Result<tokio::net::TcpStream> {
        self.wait_until_up().await?;
        let (near, far) = socket_pair()?;
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (sender, answer) = oneshot::channel();
        lock(&self.opening).insert(id, sender);
        self.link.register(id, far)?;
        // A broken pipe would count as a reader of our output that has quit.
        self.link.send(id, OPEN, address.as_bytes()).map_err(io::Error::other)?;
        answer.await.map_err(|_| io::Error::other("the command has ended"))??;
        near.set_nonblocking(true)?;
        tokio::net::TcpStream::from_std(near)
    }
}

/// Returns both ends of a TCP connection on loopback, because the protocols above take no other kind of socket.
fn socket_pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, from) = listener.accept()?;
    if from != near.local_addr()? {
        return Err(io::Error::other("another program has connected to the tunnel"));
    }
    near.set_nodelay(true)?;
    Ok((near, far))
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;
    use crate::block_on;

    #[test]
    fn connections_share_a_tunnel_and_a_closed_port_is_refused() {
        let [(relay_input, to_relay), (from_relay, mut relay_output)] = [(); 2].map(|()| io::pipe().expect("a pipe"));
        relay_output.write_all(b"Welcome to this host").expect("written");
        thread::spawn(move || relay(relay_input, relay_output));
        let tunnel = Tunnel::new(to_relay);
        let serving = Arc::clone(&tunnel);
        thread::spawn(move || serving.serve(BufReader::new(from_relay)));
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        let server = thread::spawn(move || {
            for mut socket in listener.incoming().take(3).flatten() {
                thread::spawn(move || {
                    let mut request = Vec::new();
                    socket.read_to_end(&mut request).and_then(|_| socket.write_all(&request))
                });
            }
        });
        let echo = async |byte: u8| {
            let mut socket = tunnel.connect(&address).await.expect("it connects");
            let (request, mut answer) = (vec![byte; 5 * FRAME_BYTES_MAX], Vec::new());
            socket.write_all(&request).await.expect("written");
            socket.shutdown().await.expect("closed");
            socket.read_to_end(&mut answer).await.expect("read");
            answer == request
        };
        assert_eq!(block_on(join_all([1, 2, 3].map(echo))).expect("a runtime"), [true; 3]);
        server.join().expect("it has closed its port");
        let refused = block_on(tunnel.connect(&address)).expect("a runtime").expect_err("nothing listens");
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
    }

    #[test]
    fn a_command_that_fails_is_quoted() {
        let tunnel = Tunnel::start("echo 'Permission denied (publickey).' >&2; exit 255").expect("it starts");
        let error = block_on(tunnel.wait_until_up()).expect("a runtime").expect_err("it has ended");
        assert!(error.to_string() == "Permission denied (publickey)." && tunnel.has_ended(), "{error}");
    }
}
