//! The program `plainsong`: sets up the process, and runs the command line. Everything else is in the libraries.

use std::process::ExitCode;

use plainsong_server::{logging, panics};
use rustix::fs::Mode;

fn main() -> ExitCode {
    // The program writes messages, password hashes and secrets. Only its user may read them, whichever library creates
    // the file.
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    // Only this crate knows how the program is linked: the libraries are the same in both kinds of build.
    if cfg!(target_feature = "crt-static") {
        plainsong_platform::name_service::disable_plugins();
    }
    panics::install_hook();
    logging::init();
    plainsong::run(std::env::args_os()).into()
}
