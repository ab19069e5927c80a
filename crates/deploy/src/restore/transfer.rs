//! Carries a backup through a pipe: a line of JSON with the names and lengths of its files, and then their bytes.

use std::fs::{self, File};
use std::io::{self, BufRead, ErrorKind, Read as _, Write};
use std::path::{Component, Path, PathBuf};

use plainsong_command::progress::ProgressLine;

/// How many bytes are sent between two reports of progress.
const CHUNK_BYTES: u64 = 1 << 20;

/// Writes the files of `backup`, and those of its folders.
pub(crate) fn send(backup: &Path, out: &mut impl Write) -> io::Result<()> {
    let mut files = list(backup, Path::new(""))?;
    for folder in ["config", "files"].map(Path::new).into_iter().filter(|folder| backup.join(folder).is_dir()) {
        files.extend(list(backup, folder)?);
    }
    writeln!(out, "{}", serde_json::to_string(&files)?)?;
    let total = files.iter().map(|(_, bytes)| bytes).sum();
    let mut progress = ProgressLine::callback("sending the backup", "MiB", 20);
    let mut sent = 0;
    for (name, bytes) in files {
        let mut file = File::open(backup.join(name))?;
        for start in (0..bytes).step_by(CHUNK_BYTES as usize) {
            sent += copy_exactly(&mut file, out, CHUNK_BYTES.min(bytes - start))?;
            progress(sent, total);
        }
    }
    Ok(())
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

/// Reads what [`send`] has written into the empty folder `to`.
pub(crate) fn receive(input: &mut impl BufRead, to: &Path) -> io::Result<()> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    for (name, bytes) in serde_json::from_str::<Vec<(PathBuf, u64)>>(&line)? {
        if !name.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(io::Error::new(ErrorKind::InvalidData, format!("{} is outside the backup", name.display())));
        }
        let path = to.join(name);
        fs::create_dir_all(path.with_file_name(""))?;
        copy_exactly(input, &mut File::create_new(path)?, bytes)?;
    }
    Ok(())
}

fn copy_exactly(from: &mut impl io::Read, to: &mut impl Write, bytes: u64) -> io::Result<u64> {
    if io::copy(&mut from.by_ref().take(bytes), to)? < bytes {
        return Err(io::Error::new(ErrorKind::UnexpectedEof, "the backup was not sent completely"));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_arrives_whole_or_the_transfer_fails() {
        let [from, to, other] = [(); 3].map(|()| tempfile::tempdir().expect("a temporary folder"));
        let files = [("log.db", vec![7; 3 << 19]), ("empty", Vec::new()), ("files/00ff", b"a\nb".to_vec())];
        fs::create_dir(from.path().join("files")).expect("created");
        for (name, content) in &files {
            fs::write(from.path().join(name), content).expect("written");
        }
        let mut sent = Vec::new();
        send(from.path(), &mut sent).expect("sent");
        receive(&mut &sent[..], to.path()).expect("received");
        assert!(files.iter().all(|(name, content)| fs::read(to.path().join(name)).expect(name) == *content));

        let refusal = |mut input: &[u8]| receive(&mut input, other.path()).expect_err("it is refused").kind();
        assert_eq!(refusal(&sent[..sent.len() - 1]), ErrorKind::UnexpectedEof);
        assert_eq!(refusal(b"[[\"../outside\",0]]\n"), ErrorKind::InvalidData);
    }
}
