//! Survives the SIGBUS that a write to memory-mapped pages raises on a full disk.
//!
//! SQLite keeps the index of a write-ahead log in a file (`-shm`) that it maps into memory. On a file system that copies on write, such
//! as btrfs, a store into a page that was written back needs new space. If the disk is full or a quota is used up, there is no error
//! to return: the system sends SIGBUS, which ends the process.
//!
//! The signal handler deletes the replica's reserve file, and the store is retried. The thread that monitors disk space
//! finds the reserve gone, and the replica then treats its disk as full.

use std::ffi::{CString, c_char, c_int, c_void};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering};

/// The pause before a store is retried. Whatever is filling the disk may take the reserve's space too, unless it has finished by then.
const PAUSE_MS: u32 = 50;
/// The total number of pauses (ten minutes) after which the process ends, because the cause may not be a lack of space.
const PAUSES_MAX: u32 = 10 * 60 * 1000 / PAUSE_MS;

static RESERVE: AtomicPtr<c_char> = AtomicPtr::new(ptr::null_mut());
static PAUSES: AtomicU32 = AtomicU32::new(0);

/// Installs a SIGBUS handler that deletes the file `reserve` when a store into mapped memory finds no disk space.
#[allow(unsafe_code, reason = "no library installs a handler for SIGBUS safely")]
pub(crate) fn install_sigbus_handler(reserve: &Path) {
    let Ok(path) = CString::new(reserve.as_os_str().as_bytes()) else { return };
    // The previous path is never freed, because the handler may be reading it. One leaks for each start within a process.
    RESERVE.store(path.into_raw(), Ordering::Release);
    // SAFETY: all fields of `sigaction` may be zero, and the handler calls nothing that is not allowed in one.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        let handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void) = on_sigbus;
        action.sa_sigaction = handler as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        libc::sigaction(libc::SIGBUS, &raw const action, ptr::null_mut());
    }
}

/// Handles SIGBUS. When the handler returns, the failed store is repeated.
#[allow(unsafe_code, reason = "a handler may make system calls alone")]
extern "C" fn on_sigbus(signal: c_int, info: *mut libc::siginfo_t, _: *mut c_void) {
    // SAFETY: the system passes a valid `info`. All calls are allowed in a handler. `errno` is as before at the end.
    unsafe {
        let errno = *libc::__errno_location();
        let is_address = (*info).si_code == libc::BUS_ADRERR;
        if !is_address || PAUSES.fetch_add(1, Ordering::Relaxed) >= PAUSES_MAX {
            libc::signal(signal, libc::SIG_DFL);
        } else {
            libc::poll(ptr::null_mut(), 0, PAUSE_MS as c_int);
            libc::unlink(RESERVE.load(Ordering::Acquire));
        }
        *libc::__errno_location() = errno;
    }
}
