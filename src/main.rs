//! The program `plainsong`: sets up the process, and runs the command line. Everything else is in the libraries.

use std::process::ExitCode;

use plainsong_server::{logging, panics};
use rustix::fs::Mode;

fn main() -> ExitCode {
    // The program writes messages, password hashes and secrets. Only its user may read them, whichever library creates
    // the file.
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    plugins::disable();
    panics::install_hook();
    logging::init();
    plainsong::run(std::env::args_os()).into()
}

/// Turns off the C library's NSS plugins in a statically linked build, as `scripts/package.sh` creates. To look up hosts and users, that
/// library loads the plugins in /etc/nsswitch.conf, which load the machine's own C library. If that is of another release, the program
/// crashes.
#[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
mod plugins {
    use std::ffi::{CStr, c_char, c_int};

    #[allow(unsafe_code)]
    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
    }

    /// Keeps the C library from loading name service (NSS) plugins, which can crash a statically linked program. From
    /// now on, hosts are looked up only in /etc/hosts and by DNS, and users only in /etc/passwd.
    pub fn disable() {
        let databases: [(&CStr, &CStr); 2] = [(c"hosts", c"files dns"), (c"passwd", c"files")];
        for (database, services) in databases {
            #[allow(unsafe_code)]
            // SAFETY: both strings are static, and there are no other threads yet. The call fails only if memory runs out.
            unsafe {
                __nss_configure_lookup(database.as_ptr(), services.as_ptr());
            }
        }
    }
}
