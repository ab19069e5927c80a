//! Every system call that differs between Linux and macOS, so that no other crate of the product asks which system it runs on.
//!
//! Linux has all calls. Elsewhere, each function says what it does in their place. Sandboxes that imitate Linux, such as gVisor and WSL 1,
//! refuse some of its calls for TCP, so [`tcp`] tries them at run time.
//!
//! With the variable `PLAINSONG_LIKE_MACOS=1`, Linux offers only what macOS has. That tests the fallbacks, but not Apple's own calls.

pub mod disk;
pub mod memory;
pub mod name_service;
pub mod pipe;
#[cfg(target_os = "linux")]
mod sigbus;
pub mod tcp;
pub mod threads;
pub mod users;

use std::sync::LazyLock;

/// Returns whether the calls that only Linux has may be used.
pub fn is_linux() -> bool {
    static IS_LINUX: LazyLock<bool> = LazyLock::new(|| {
        cfg!(target_os = "linux") && std::env::var_os("PLAINSONG_LIKE_MACOS").is_none_or(|value| value != "1")
    });
    *IS_LINUX
}

/// Returns the name of this machine.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
