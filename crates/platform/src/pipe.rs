//! Asks the kernel how much of a process's output its reader has not taken yet.
//!
//! The output may be a pipe, or a pair of sockets, which Node.js and some shells use in its place. Only Linux reports on those.

use std::io;
use std::os::fd::{AsRawFd as _, BorrowedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};

/// What waits for the reader of an output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    /// At most this many bytes are unread. It is 0 for a file, a terminal, and anything else on which the kernel does not report.
    pub unread_max: u64,
    /// Whether the reader has closed its end.
    pub is_closed: bool,
}

/// Returns the backlog of an output.
pub fn backlog(output: BorrowedFd<'_>) -> Backlog {
    let is_linux = cfg!(target_os = "linux");
    // Some kernels report 0 once the reader has gone, so the count is read before that is checked.
    let (unread, outlasts_reader) =
        match fstat(output).map(|stat| (FileType::from_raw_mode(stat.st_mode), stat.st_size)) {
            Ok((FileType::Fifo, _)) if is_linux => (rustix::io::ioctl_fionread(output).map_err(io::Error::from), true),
            // On macOS, `FIONREAD` gives 0 at the writing end.
            Ok((FileType::Fifo, size)) => (Ok(size.unsigned_abs()), false),
            // For a local socket, this is the memory of the unread data, which is more than its length.
            Ok((FileType::Socket, _)) if crate::is_linux() => (crate::tcp::send_queue_bytes(output.as_raw_fd()), false),
            _ => return Backlog { unread_max: 0, is_closed: false },
        };
    let mut polled = [PollFd::new(&output, PollFlags::OUT)];
    let is_closed = poll(&mut polled, Some(&Timespec::default())).is_ok()
        && polled[0].revents().intersects(PollFlags::ERR | PollFlags::HUP);
    Backlog { unread_max: if is_closed && !outlasts_reader { u64::MAX } else { unread.unwrap_or(0) }, is_closed }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::os::fd::AsFd as _;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn what_is_left_in_a_pipe_stays_unread_when_its_reader_goes() {
        let (mut reader, mut writer) = io::pipe().expect("a pipe");
        writer.write_all(b"12345").expect("it has room");
        reader.read_exact(&mut [0; 2]).expect("they are there");
        assert_eq!(backlog(writer.as_fd()), Backlog { unread_max: 3, is_closed: false });
        drop(reader);
        let left = backlog(writer.as_fd());
        assert!(left.is_closed && left.unread_max >= 3, "{left:?}");
    }

    #[test]
    fn a_pair_of_sockets_is_like_a_pipe_on_linux() {
        let (mut reader, mut writer) = UnixStream::pair().expect("a pair");
        writer.write_all(b"12345").expect("it has room");
        assert_eq!(backlog(writer.as_fd()).unread_max >= 5, crate::is_linux());
        reader.read_exact(&mut [0; 5]).expect("they are there");
        assert_eq!(backlog(writer.as_fd()), Backlog { unread_max: 0, is_closed: false });
        writer.write_all(b"6").expect("it has room");
        drop(reader);
        assert_eq!(backlog(writer.as_fd()).unread_max >= 1, crate::is_linux());
    }
}
