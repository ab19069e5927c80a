//! The history file, which holds input lines of earlier runs for the Up and Down keys. It stores only lines that certainly contain no
//! password, because most passwords appear in lines that are not valid requests: `login alice pw`, `02|alice|pw`, or the password alone.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::editor::PAST_LINES_MAX;
use super::passwords::holds_no_password;

/// Returns the lines of the input history, oldest first, and the path of its file if one can be used. The file is in
/// the XDG state directory.
pub(super) fn open() -> (Vec<String>, Option<PathBuf>) {
    let set = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = set("XDG_STATE_HOME").or_else(|| Some(set("HOME")?.join(".local/state")));
    let folder = state.map(|state| state.join("plainsong")).filter(|folder| fs::create_dir_all(folder).is_ok());
    let path = folder.map(|folder| folder.join("history"));
    (path.as_deref().map(read).unwrap_or_default(), path)
}

/// Reads the history file. Removes lines from it that are too old, or that could contain a password, which only an earlier version kept.
fn read(path: &Path) -> Vec<String> {
    // Errors are ignored: they would disturb the conversation.
    let text = fs::read_to_string(path).unwrap_or_default();
    let all: Vec<&str> = text.lines().collect();
    let harmless: Vec<&str> = all.iter().copied().filter(|line| holds_no_password(line)).collect();
    let kept = &harmless[harmless.len().saturating_sub(PAST_LINES_MAX)..];
    if kept.len() < all.len() {
        let _ = fs::write(path, kept.iter().map(|line| format!("{line}\n")).collect::<String>());
    }
    kept.iter().map(|&line| line.to_owned()).collect()
}

/// Appends a line to the input history file, unless the line could contain a password.
pub(super) fn add(path: &Path, line: &str) {
    if holds_no_password(line) && !line.contains('\n') {
        let file = fs::OpenOptions::new().append(true).create(true).open(path);
        let _ = file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_keeps_only_harmless_lines_even_from_earlier_runs() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().join("history");
        fs::write(&path, "#V2\nsend|bob|hi\nlogin alice geheim\n/who\n").expect("written");
        assert_eq!(read(&path), ["send|bob|hi", "/who"]);
        for line in ["geheim", "02|alice|geheim", "5|bob|there", "/login alice geheim", "5|bob|a\ngeheim"] {
            add(&path, line);
        }
        assert_eq!(fs::read_to_string(&path).expect("a file"), "send|bob|hi\n/who\n5|bob|there\n");
    }

    #[test]
    fn the_file_does_not_grow_for_ever() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().join("history");
        fs::write(&path, "/who\n".repeat(PAST_LINES_MAX + 5)).expect("written");
        assert_eq!(read(&path).len(), PAST_LINES_MAX);
        assert_eq!(read(&path).len(), fs::read_to_string(&path).expect("a file").lines().count());
    }
}
