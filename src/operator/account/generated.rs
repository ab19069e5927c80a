//! A generated password, and the file that keeps it.

use std::io;
use std::path::Path;

use plainsong_command::{Exit, Failure};
use plainsong_server::config::new_file;

/// The length of a generated password. With 32 characters that do not look alike, that is 100 random bits.
const COUNT: usize = 20;
const LETTERS: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";

/// Generates a random password.
pub fn password() -> io::Result<String> {
    let mut bytes = [0; COUNT];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(bytes.iter().map(|byte| char::from(LETTERS[usize::from(*byte) % LETTERS.len()])).collect())
}

/// Writes a password, or a list of them, to a new file that only this user can read. Fails if the file exists.
pub fn store(password: &str, path: &Path) -> Result<(), Failure> {
    new_file::write(password, path).map_err(|error| {
        let path = path.display();
        match error.kind() {
            io::ErrorKind::AlreadyExists => {
                let next = "name a new file, or move this one away";
                Failure::new(
                    Exit::Failed,
                    format!("nothing was changed: {path} exists, and may hold a password: {next}"),
                )
            }
            _ => {
                let next = "name a file in a directory that you can write to";
                Failure::new(Exit::Io, format!("nothing was changed: {path} cannot be written ({error}): {next}"))
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_passwords_differ() {
        let one = password().expect("random bits");
        let other = password().expect("random bits");
        assert!(one.len() == COUNT && one != other && one.is_ascii(), "{one} {other}");
    }

    #[test]
    fn a_password_that_cannot_be_stored_is_refused_with_the_reason() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let at = |name: &str| folder.path().join(name);
        store("first", &at("new")).expect("there was none");
        for (name, exit, words) in [("new", Exit::Failed, "move this one away"), ("none/new", Exit::Io, "No such file")]
        {
            let failure = store("second", &at(name)).expect_err(name);
            assert!(failure.exit() == exit && failure.to_string().contains(words), "{failure}");
        }
    }
}
