//! Moves kept alerts between stopped replicas. Each is a file whose name is unique among all hosts and which never changes, so every step
//! can be repeated.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use plainsong_platform::disk;
use plainsong_storage::KEPT_FOLDER;
use tempfile::NamedTempFile;

/// The contents of the files, by their names.
pub(crate) type KeptFiles = BTreeMap<String, Vec<u8>>;

/// Reads those in the data directory `dir`.
pub(crate) fn read(dir: &Path) -> io::Result<KeptFiles> {
    let mut files = KeptFiles::new();
    let entries = match fs::read_dir(dir.join(KEPT_FOLDER)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(files),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if let Ok(name) = entry.file_name().into_string()
            && entry.file_type()?.is_file()
        {
            files.insert(name, fs::read(entry.path())?);
        }
    }
    Ok(files)
}

/// Adds `files` to those in the data directory `dir`, durably. No file appears there before it is whole.
pub(crate) fn add(dir: &Path, files: &KeptFiles) -> io::Result<()> {
    fs::create_dir_all(dir.join(KEPT_FOLDER))?;
    for (name, content) in files {
        let mut file = NamedTempFile::new_in(dir)?;
        file.write_all(content)?;
        disk::sync(file.as_file())?;
        file.persist(path_of(dir, name)?)?;
    }
    disk::sync(&File::open(dir.join(KEPT_FOLDER))?)?;
    disk::sync(&File::open(dir)?)
}

/// Deletes the files with these `names` from the data directory `dir`.
pub(crate) fn remove(dir: &Path, names: &[String]) -> io::Result<()> {
    for name in names {
        fs::remove_file(path_of(dir, name)?)?;
    }
    disk::sync(&File::open(dir.join(KEPT_FOLDER))?)
}

fn path_of(dir: &Path, name: &str) -> io::Result<PathBuf> {
    if Path::new(name).file_name() != Some(OsStr::new(name)) {
        return Err(io::Error::new(ErrorKind::InvalidData, format!("{name:?} is not the name of a kept alert")));
    }
    Ok(dir.join(KEPT_FOLDER).join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_alerts_join_those_of_another_replica_and_stay_in_their_folder() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let file = |name: &str| KeptFiles::from([(name.to_owned(), vec![0, 255])]);
        assert!(read(dir.path()).expect("it has none").is_empty());
        for name in ["own", "moved", "moved"] {
            add(dir.path(), &file(name)).expect("it is written");
        }
        remove(dir.path(), &["own".to_owned()]).expect("it is there");
        assert_eq!(read(dir.path()).expect("it reads"), file("moved"));
        assert_eq!(add(dir.path(), &file("../log.db")).expect_err("it is outside").kind(), ErrorKind::InvalidData);
    }
}
