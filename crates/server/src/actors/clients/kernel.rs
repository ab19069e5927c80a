//! What a session asks the kernel about its connection. A message counts as delivered when the *recipient's* kernel has acknowledged its
//! bytes.

use std::io;

pub trait Kernel {
    /// Returns the number of bytes that the peer has not acknowledged. An error means that the connection was reset or closed, or that the
    /// peer has vanished. Then it is unknown what has arrived.
    fn unacknowledged(&self) -> io::Result<u64>;
}

impl Kernel for tokio::net::tcp::OwnedWriteHalf {
    fn unacknowledged(&self) -> io::Result<u64> {
        plainsong_platform::tcp::unacknowledged(self.as_ref())
    }
}
