//! Finds the files that paging, `login` and `away.command` need, so that they can be copied to other hosts and listed in a backup.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::{self, Path, PathBuf};

use super::Config;

/// The config's folder on a host.
pub const INSTALLED_FOLDER: &str = "/etc/plainsong/";
/// How much of a file is searched for the names of others.
const SEARCHED_BYTES_MAX: u64 = 1 << 20;

/// Returns the programs that the config names.
pub fn programs(config: &Config) -> impl Iterator<Item = &Path> {
    [&*config.oncall.command, &*config.away.command].into_iter().filter(|path| !path.as_os_str().is_empty())
}

/// Returns the name of `path` if it is next to the config `file`, here or on a host.
pub fn sibling_name<'a>(file: &Path, path: &'a Path) -> Option<&'a str> {
    let folder_of = |file: &Path| path::absolute(file).ok()?.parent().map(Path::to_owned);
    let folder = folder_of(path)?;
    let is_sibling = folder == Path::new(INSTALLED_FOLDER) || Some(folder) == folder_of(file);
    path.file_name()?.to_str().filter(|_| is_sibling)
}

/// Returns the token files, the programs, and each file next to the config `file` that they name as `/etc/plainsong/NAME`, directly or
/// through another.
pub fn find(file: &Path, config: &Config) -> BTreeSet<PathBuf> {
    let locate =
        |path: &Path| sibling_name(file, path).map_or_else(|| path.to_owned(), |name| file.with_file_name(name));
    let mut unread: Vec<PathBuf> =
        programs(config).chain(config.token_files().map(PathBuf::as_path)).map(locate).collect();
    let mut found = BTreeSet::new();
    while let Some(path) = unread.pop() {
        if path == file || !path.is_file() || !found.insert(path.clone()) {
            continue;
        }
        let mut text = Vec::new();
        // A file that cannot be read is in the result, so whoever copies it gets the error.
        let _ = File::open(&path).and_then(|opened| opened.take(SEARCHED_BYTES_MAX).read_to_end(&mut text));
        unread.extend(mentioned_names(&String::from_utf8_lossy(&text)).map(|name| file.with_file_name(name)));
    }
    found
}

/// Returns each `NAME` that a text has as `/etc/plainsong/NAME`.
pub fn mentioned_names(text: &str) -> impl Iterator<Item = &str> {
    let ends_name = |char: char| !char.is_alphanumeric() && !"._-".contains(char);
    let names = text.split(INSTALLED_FOLDER).skip(1).filter_map(move |rest| rest.split(ends_name).next());
    names.map(|name| name.trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_brings_the_files_that_it_names_and_no_others() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let at = |name: &str| folder.path().join(name);
        for (name, text) in [
            (
                "page.sh",
                ". ${ENV:-/etc/plainsong/oncall.env} # /etc/plainsong/page.sh /etc/plainsong/absent /etc/plainsong/../x",
            ),
            ("oncall.env", "TOPICS=/etc/plainsong/team\r\n# See /etc/plainsong/config.yaml."),
            ("team", ""),
            ("config.yaml", ""),
            ("1.env", ""),
        ] {
            std::fs::write(at(name), text).expect("written");
        }
        for command in [at("page.sh"), "/etc/plainsong/page.sh".into()] {
            let mut config = Config::default();
            config.oncall.command = command;
            assert_eq!(find(&at("config.yaml"), &config), BTreeSet::from(["oncall.env", "page.sh", "team"].map(at)));
        }
    }
}
