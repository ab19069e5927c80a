//! The system calls of drills that only Linux has. Elsewhere each fails, and no drill that needs one gets so far.

pub use system::enter_network;
pub(crate) use system::{create_tun_device, open_packet_socket, punch_hole};

#[cfg(target_os = "linux")]
mod system {
    use std::fs::File;
    use std::io;
    use std::os::fd::{AsFd as _, AsRawFd as _};
    use std::os::unix::fs::OpenOptionsExt as _;

    use rustix::fs::{FallocateFlags, fallocate};
    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
    use socket2::{Domain, Protocol, Socket, Type};

    /// Moves the calling thread into the network namespace of this file.
    pub fn enter_network(namespace: &File) -> io::Result<()> {
        Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
    }

    /// Opens a socket that receives every packet, without the head of its frame.
    pub fn open_packet_socket() -> io::Result<Socket> {
        let every = u16::try_from(libc::ETH_P_ALL).expect("a protocol of Ethernet").to_be();
        Socket::new(Domain::PACKET, Type::DGRAM, Some(Protocol::from(i32::from(every))))
    }

    /// Deallocates a part of a file, which then reads as zeros.
    pub fn punch_hole(file: &File, offset: u64, bytes: u64) -> io::Result<()> {
        Ok(fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, offset, bytes)?)
    }

    #[allow(unsafe_code, reason = "neither rustix nor socket2 wraps TUNSETIFF")]
    pub fn create_tun_device(name: &str) -> io::Result<File> {
        let device = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open("/dev/net/tun")?;
        // A `struct ifreq` begins with the name, which is followed by the flags.
        let mut request = [0_u8; size_of::<libc::ifreq>()];
        let flags = (libc::IFF_TUN | libc::IFF_NO_PI) as libc::c_short;
        request[..name.len()].copy_from_slice(name.as_bytes());
        request[libc::IFNAMSIZ..][..2].copy_from_slice(&flags.to_ne_bytes());
        // SAFETY: the descriptor is open, and the kernel reads and writes one `struct ifreq`, which is the size of `request`.
        if unsafe { libc::ioctl(device.as_raw_fd(), libc::TUNSETIFF, request.as_mut_ptr()) } < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(device)
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::fs::File;
    use std::io;

    fn refuse<T>() -> io::Result<T> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "that needs Linux"))
    }

    /// Fails, because only Linux has network namespaces.
    pub fn enter_network(_: &File) -> io::Result<()> {
        refuse()
    }

    pub fn open_packet_socket() -> io::Result<socket2::Socket> {
        refuse()
    }

    pub fn punch_hole(_: &File, _: u64, _: u64) -> io::Result<()> {
        refuse()
    }

    pub fn create_tun_device(_: &str) -> io::Result<File> {
        refuse()
    }
}
