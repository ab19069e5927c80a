//! Safely creates a new file that holds a secret.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;

/// Writes a line to a new file that only this user can read. It appears complete and on stable storage, or not at all, and never
/// replaces a file or a link.
pub fn write(line: &str, path: &Path) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // `tempfile` creates the file with mode 0600.
    let mut file = tempfile::Builder::new().prefix(".plainsong-").tempfile_in(folder)?;
    writeln!(file, "{line}")?;
    plainsong_platform::disk::sync(file.as_file())?;
    file.persist_noclobber(path).map_err(|lost| lost.error)?;
    plainsong_platform::disk::sync(&File::open(folder)?)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{MetadataExt as _, symlink};

    use super::*;

    #[test]
    fn a_new_file_is_private_to_its_owner_and_overwrites_nothing() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let at = |name: &str| folder.path().join(name);
        write("first", &at("new")).expect("there was none");
        assert_eq!(fs::metadata(at("new")).expect("it is there").mode() & 0o777, 0o600);
        symlink(at("elsewhere"), at("link")).expect("linked");
        for (name, kind) in [
            ("new", io::ErrorKind::AlreadyExists),
            ("link", io::ErrorKind::AlreadyExists),
            ("none/new", io::ErrorKind::NotFound),
        ] {
            assert_eq!(write("second", &at(name)).expect_err(name).kind(), kind, "{name}");
        }
        assert_eq!(fs::read_to_string(at("new")).expect("it is there"), "first\n");
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 2, "nothing else is left");
    }
}
