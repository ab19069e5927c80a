//! Carries a backup through a pipe: a line of JSON with the names and lengths of its files, and then their bytes.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, ErrorKind, Read as _, Write};
use std::path::{Component, Path, PathBuf};

use plainsong_platform::disk;
use plainsong_storage::BACKUP_MANIFEST;

/// How many bytes are copied between two reports of progress.
const CHUNK_BYTES: u64 = 1 << 20;

/// A progress callback, called with the bytes copied so far and the total bytes.
type OnCopied<'a> = &'a mut dyn FnMut(u64, u64);

/// Writes the files of `backup`, and those of its folders. The manifest comes last, so that no part of them looks like a backup.
pub(crate) fn send(backup: &Path, out: &mut impl Write, on_copied: OnCopied<'_>) -> io::Result<()> {
    let mut files = list(backup, Path::new(""))?;
    for folder in ["config", "files"].map(Path::new).into_iter().filter(|folder| backup.join(folder).is_dir()) {
        files.extend(list(backup, folder)?);
    }
    files.sort_by_key(|(name, _)| name == BACKUP_MANIFEST);
    writeln!(out, "{}", serde_json::to_string(&files)?)?;
    let mut progress = Progress::new(&files, on_copied);
    for (name, bytes) in &files {
        progress.copy(&mut File::open(backup.join(name))?, out, *bytes)?;
    }
    out.flush()
}

fn list(backup: &Path, folder: &Path) -> io::Result<Vec<(PathBuf, u64)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(backup.join(folder))? {
        let entry = entry?;
        let found = fs::metadata(entry.path())?;
        files.extend(found.is_file().then(|| (folder.join(entry.file_name()), found.len())));
    }
    Ok(files)
}

/// Reads what [`send`] has written into the empty folder `to`, and syncs it.
pub(crate) fn receive(mut input: &mut dyn BufRead, to: &Path, on_copied: OnCopied<'_>) -> io::Result<()> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    let files: Vec<(PathBuf, u64)> = serde_json::from_str(&line)?;
    let mut progress = Progress::new(&files, on_copied);
    let mut folders = BTreeSet::new();
    for (name, bytes) in &files {
        if !name.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(io::Error::new(ErrorKind::InvalidData, format!("{} is outside the backup", name.display())));
        }
        let path = to.join(name);
        let folder = path.with_file_name("");
        fs::create_dir_all(&folder)?;
        folders.insert(folder);
        let mut file = File::create_new(path)?;
        progress.copy(&mut input, &mut file, *bytes)?;
        disk::sync(&file)?;
    }
    folders.iter().try_for_each(|folder| disk::sync(&File::open(folder)?))
}

struct Progress<'a> {
    copied: u64,
    total: u64,
    on_copied: OnCopied<'a>,
}

impl<'a> Progress<'a> {
    fn new(files: &[(PathBuf, u64)], on_copied: OnCopied<'a>) -> Self {
        Self { copied: 0, total: files.iter().fold(0, |sum, (_, bytes)| sum.saturating_add(*bytes)), on_copied }
    }

    /// Copies exactly `bytes`.
    fn copy(&mut self, from: &mut impl io::Read, to: &mut impl Write, bytes: u64) -> io::Result<()> {
        for start in (0..bytes).step_by(CHUNK_BYTES as usize) {
            let chunk = CHUNK_BYTES.min(bytes - start);
            if io::copy(&mut from.by_ref().take(chunk), to)? < chunk {
                return Err(io::Error::new(ErrorKind::UnexpectedEof, "the backup was not sent completely"));
            }
            self.copied += chunk;
            (self.on_copied)(self.copied, self.total);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_arrives_whole_or_the_transfer_fails() {
        let [from, to, other] = [(); 3].map(|()| tempfile::tempdir().expect("a temporary folder"));
        let files = [
            ("log.db", vec![7; 3 << 19]),
            ("empty", Vec::new()),
            (BACKUP_MANIFEST, b"m".to_vec()),
            ("files/00ff", b"a\nb".to_vec()),
        ];
        fs::create_dir(from.path().join("files")).expect("created");
        for (name, content) in &files {
            fs::write(from.path().join(name), content).expect("written");
        }
        let mut sent = Vec::new();
        send(from.path(), &mut sent, &mut |_, _| {}).expect("sent");
        receive(&mut &sent[..], to.path(), &mut |_, _| {}).expect("received");
        assert!(files.iter().all(|(name, content)| fs::read(to.path().join(name)).expect(name) == *content));

        let refusal =
            |mut input: &[u8]| receive(&mut input, other.path(), &mut |_, _| {}).expect_err("it is refused").kind();
        assert_eq!(refusal(&sent[..sent.len() - 2]), ErrorKind::UnexpectedEof);
        assert!(!plainsong_storage::is_backup(other.path()));
        assert_eq!(refusal(b"[[\"../outside\",0]]\n"), ErrorKind::InvalidData);
    }
}
