//! Remembers `--via` in a file beside the config. It is not a setting, because it says how one copy of the config reaches the hosts.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use plainsong_server::config::{is_built_in, utf8};
use plainsong_server::text::without_mark;

use super::variable;
use crate::output;

const FILE: &str = "via";

/// Returns the prefix that was `given` on the command line, or else the one that is remembered for the config `file`.
pub fn choose(file: &Path, given: Option<&str>) -> Option<String> {
    given.map(str::to_owned).or_else(|| read(file))
}

fn read(file: &Path) -> Option<String> {
    let path = file.with_file_name(FILE);
    let found = fs::metadata(&path).ok().filter(|found| found.is_file() && !is_built_in(file))?;
    let caller = variable("SUDO_UID").and_then(|id| id.parse().ok());
    let is_trusted = [Some(0), Some(rustix::process::geteuid().as_raw()), caller].contains(&Some(found.uid()));
    if !is_trusted || found.mode() & 0o002 != 0 {
        // The file holds a shell command, and the config may be found in whichever directory is the current one.
        output::print_note("the file `via` beside the config is ignored, because another user can write it");
        return None;
    }
    let text = String::from_utf8(utf8(fs::read(path).ok()?)).ok()?;
    let mut lines = without_mark(&text).lines().map(str::trim);
    lines.find(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned)
}

/// Stores a prefix that has worked. A failure is only reported, because the command has done its job.
pub fn remember(file: &Path, via: Option<&str>) {
    let is_new = |via: &&str| !via.contains('\n') && read(file).as_deref() != Some(via.trim());
    let Some(via) = via.filter(is_new).filter(|_| file.is_file()) else { return };
    let path = file.with_file_name(FILE);
    output::print_stderr(&match fs::write(&path, format!("{via}\n")) {
        Ok(()) => format!("later commands reach the hosts through `{via}`, which is stored in {}", path.display()),
        Err(error) => {
            format!("warning: --via is not remembered, because {} cannot be written: {error}", path.display())
        }
    });
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_prefix_is_remembered_unless_others_can_change_it() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("config.yaml");
        fs::write(&file, "").expect("written");
        assert_eq!(choose(&file, None), None);
        remember(&file, Some("ssh admin@{host} sudo"));
        remember(&file, None);
        assert_eq!(choose(&file, None).as_deref(), Some("ssh admin@{host} sudo"));
        assert_eq!(choose(&file, Some("rsh {host}")).as_deref(), Some("rsh {host}"));
        fs::write(file.with_file_name(FILE), "\u{feff}# Ours.\r\nssh {host}\r\n").expect("written");
        assert_eq!(choose(&file, None).as_deref(), Some("ssh {host}"));
        fs::set_permissions(file.with_file_name(FILE), fs::Permissions::from_mode(0o666)).expect("it is ours");
        assert_eq!(choose(&file, None), None);
    }
}
