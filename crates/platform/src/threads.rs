//! What Linux keeps for each thread: its priority, and the count of its disk reads.

use std::io;

use crate::is_linux;

/// Adds to the niceness of the calling thread. On macOS that would slow the whole process, so it does nothing there.
pub fn lower_priority(niceness: i32) -> io::Result<()> {
    if is_linux() {
        rustix::process::nice(niceness)?;
    }
    Ok(())
}

/// Detects whether the calling thread has read from a disk, rather than from the page cache. It detects nothing on macOS, or for a file
/// system without a block device, such as NFS.
#[derive(Debug, Default)]
pub struct DiskReads {
    seen: libc::c_long,
}

impl DiskReads {
    /// Whether the calling thread has read from a disk since the last call.
    pub fn any(&mut self) -> bool {
        let blocks = if is_linux() { blocks_read() } else { 0 };
        std::mem::replace(&mut self.seen, blocks) != blocks
    }
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "rustix does not wrap getrusage")]
fn blocks_read() -> libc::c_long {
    let mut usage = std::mem::MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: the kernel writes one struct through a valid pointer. If it refuses, the struct stays zeroed, and all fields are integers.
    unsafe {
        libc::getrusage(libc::RUSAGE_THREAD, usage.as_mut_ptr());
        usage.assume_init().ru_inblock
    }
}

#[cfg(not(target_os = "linux"))]
fn blocks_read() -> libc::c_long {
    0
}
