//! Asks the kernel how many bytes a client's machine has not acknowledged yet, whether it is still there, and when it last sent any.
//!
//! A message counts as delivered when the *recipient's* kernel has acknowledged its bytes. Two measured facts:
//!
//! - After a reset, the number of unacknowledged bytes is 0, although the peer's kernel has discarded them. So the number is read first,
//!   and then the state of the socket. The number is valid only if the socket is still open. Most often the state alone says that it is 0.
//! - `TCP_USER_TIMEOUT` also disconnects a peer that answers but does not read: after 2.6 s with a timeout of 2 s. A slow reader must stay
//!   connected. So the kernel's number of unanswered attempts is used: a living peer answers each probe of its closed window.
//!
//! Only Linux is supported.

use std::io;
use std::os::fd::RawFd;
use std::time::Duration;

pub trait Kernel {
    /// Returns the number of bytes that the peer has not acknowledged. An error means that the connection was reset or closed, or that the
    /// peer has vanished. Then it is unknown what has arrived.
    fn unacknowledged(&self) -> io::Result<u64>;
}

/// The number of unanswered TCP transmissions above which the peer counts as vanished. On a fast network this takes about 25 s, because the
/// kernel doubles its pause of 200 ms each time.
pub const UNANSWERED_ATTEMPTS_MAX: u8 = 7;

impl Kernel for tokio::net::tcp::OwnedWriteHalf {
    fn unacknowledged(&self) -> io::Result<u64> {
        unacknowledged(self.as_ref())
    }
}

pub fn unacknowledged(socket: &impl std::os::fd::AsRawFd) -> io::Result<u64> {
    let mut bytes = 0;
    let mut state = syscalls::state(socket.as_raw_fd())?;
    if !state.has_sent_all {
        bytes = syscalls::send_queue_bytes(socket.as_raw_fd())?;
        state = syscalls::state(socket.as_raw_fd())?;
    }
    if !state.open {
        return Err(io::ErrorKind::ConnectionReset.into());
    }
    if state.unanswered > UNANSWERED_ATTEMPTS_MAX {
        return Err(io::ErrorKind::TimedOut.into());
    }
    Ok(bytes)
}

/// What the kernel knows about a connection's input. It goes on receiving while this process is frozen.
#[derive(Clone, Copy, Debug, Default)]
pub struct Input {
    /// The time since the newest bytes arrived, or else since the connection was established.
    pub age: Duration,
    /// Whether the peer has closed its end.
    pub is_closed: bool,
}

pub fn input(socket: RawFd) -> io::Result<Input> {
    Ok(syscalls::state(socket)?.input)
}

#[allow(unsafe_code, reason = "neither rustix nor socket2 wraps SIOCOUTQ and TCP_INFO")]
mod syscalls {
    use std::io;
    use std::mem::{MaybeUninit, size_of};
    use std::os::fd::RawFd;
    use std::time::Duration;

    use super::Input;

    const TCP_ESTABLISHED: u8 = 1;
    /// `TCP_CLOSE` of the kernel's `tcp_states.h`: reset, timed out, or closed from both sides.
    const TCP_CLOSE: u8 = 7;

    pub(crate) struct State {
        pub(crate) open: bool,
        pub(crate) unanswered: u8,
        /// Whether the peer has acknowledged everything. It is also `false` if the kernel does not report this.
        pub(crate) has_sent_all: bool,
        pub(crate) input: Input,
    }

    /// The kernel's `tcp_info`, as far as Linux 4.6 has it.
    #[repr(C)]
    struct Info {
        state: u8,
        _ca_state: u8,
        retransmits: u8,
        probes: u8,
        _before: [u32; 5],
        unacked_packets: u32,
        _counters: [u32; 6],
        millis_since_data: u32,
        _between: [u32; 21],
        segments_in: u32,
        unsent_bytes: u32,
    }

    /// Bytes written and not yet acknowledged, sent or not (`SIOCOUTQ`, which is `TIOCOUTQ`).
    pub(crate) fn send_queue_bytes(fd: RawFd) -> io::Result<u64> {
        let mut bytes: libc::c_int = 0;
        // SAFETY: the request writes one int through a pointer that is valid for the call; a wrong descriptor is an
        // error, not undefined.
        let result = unsafe { libc::ioctl(fd, libc::TIOCOUTQ, &raw mut bytes) };
        if result < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(u64::try_from(bytes).unwrap_or(0))
    }

    pub(crate) fn state(fd: RawFd) -> io::Result<State> {
        let mut info = MaybeUninit::<Info>::zeroed();
        let mut len = libc::socklen_t::try_from(size_of::<Info>()).expect("a small struct");
        // SAFETY: the kernel writes at most `len` bytes into memory of that size.
        let result =
            unsafe { libc::getsockopt(fd, libc::IPPROTO_TCP, libc::TCP_INFO, info.as_mut_ptr().cast(), &raw mut len) };
        if result < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: zeroed above, and every field is a plain integer.
        let info = unsafe { info.assume_init() };
        let unanswered = info.retransmits.saturating_add(info.probes);
        // A sandbox that imitates Linux may leave the counters at 0. No real connection has received no segment.
        let is_whole = len as usize == size_of::<Info>() && info.segments_in > 0;
        let has_sent_all = is_whole && info.unacked_packets == 0 && info.unsent_bytes == 0;
        let input = Input {
            age: Duration::from_millis(info.millis_since_data.into()),
            is_closed: info.state != TCP_ESTABLISHED,
        };
        Ok(State { open: info.state != TCP_CLOSE, unanswered, has_sent_all, input })
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::time::{Duration, Instant};

    use super::*;

    fn pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a loopback port");
        let client = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
        let (server, _) = listener.accept().expect("a connection waits");
        (server, client)
    }

    /// Asks until `done`, which must be soon.
    fn until(server: &TcpStream, done: impl Fn(&io::Result<u64>) -> bool) -> io::Result<u64> {
        let give_up = Instant::now() + Duration::from_secs(5);
        loop {
            let now = unacknowledged(server);
            if done(&now) || Instant::now() > give_up {
                return now;
            }
            std::thread::yield_now();
        }
    }

    fn fill(server: &mut TcpStream) -> u64 {
        server.set_nonblocking(true).expect("a socket");
        let mut written = 0;
        let mut tries_without_room = 0;
        while tries_without_room < 20 {
            match server.write(&[b'x'; 65536]) {
                Ok(n) => written += n as u64,
                Err(error) => {
                    assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
                    tries_without_room += 1;
                    std::thread::sleep(Duration::from_millis(5));
                }
            }
        }
        written
    }

    #[test]
    fn bytes_that_fit_the_peers_kernel_buffer_are_acknowledged_without_a_read() {
        let (mut server, _client) = pair();
        server.write_all(&[b'x'; 1000]).expect("room");
        assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
    }

    #[test]
    fn bytes_beyond_the_peers_kernel_buffer_are_acknowledged_only_after_a_read() {
        let (mut server, mut client) = pair();
        let written = fill(&mut server);
        let left = unacknowledged(&server).expect("open");
        assert!(left > 0 && left < written, "{left} of {written}");
        let reader = std::thread::spawn(move || {
            let mut read = 0;
            let mut buffer = [0; 65536];
            while read < written {
                read += client.read(&mut buffer).expect("open") as u64;
            }
            client
        });
        assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
        drop(reader.join().expect("read it all"));
    }

    #[test]
    fn a_reset_connection_reports_an_error() {
        let (mut server, client) = pair();
        server.write_all(b"lost").expect("room");
        until(&server, |now| matches!(now, Ok(0))).expect("open");
        // Unread data: closing resets.
        drop(client);
        assert!(until(&server, Result::is_err).is_err());
    }

    #[test]
    fn a_half_closed_peer_still_acknowledges() {
        let (mut server, client) = pair();
        client.shutdown(std::net::Shutdown::Write).expect("open");
        server.write_all(b"still heard").expect("room");
        assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
    }
}
