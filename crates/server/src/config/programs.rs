//! Checks that a program which the config names can be started, without running it.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{ErrorKind, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use rustix::fs::{Access, access};

/// Linux reads this many bytes of a script's first line.
const FIRST_LINE_BYTES: u64 = 256;

/// Returns why this user cannot start `program`, in words that follow its name, or `None` if no reason is found.
#[must_use]
pub fn program_problem(program: &Path) -> Option<&'static str> {
    match fs::metadata(program) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            return Some("is in a folder that this user may not enter");
        }
        Err(_) => return Some("does not exist on this host: install it, or correct the path"),
        Ok(found) if !found.is_file() || access(program, Access::EXEC_OK).is_err() => {
            return Some("is not executable: run `chmod +x` on it");
        }
        Ok(_) => {}
    }
    let mut beginning = Vec::new();
    File::open(program).and_then(|file| file.take(FIRST_LINE_BYTES).read_to_end(&mut beginning)).ok()?;
    if beginning.starts_with("\u{feff}#!".as_bytes()) {
        return Some("begins with a byte order mark: save it as plain UTF-8");
    }
    let line = beginning.split(|byte| *byte == b'\n').next()?.strip_prefix(b"#!")?;
    // The kernel would treat the carriage return as part of the interpreter's name.
    if line.ends_with(b"\r") {
        return Some("has Windows line endings: remove them with `sed -i 's/\\r$//'`");
    }
    let interpreter = line.trim_ascii().split(u8::is_ascii_whitespace).next()?;
    (!Path::new(OsStr::from_bytes(interpreter)).exists())
        .then_some("names an interpreter in its first line that is not installed")
}
