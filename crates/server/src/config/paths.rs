//! The folders of the user, and the paths that a config names.

use std::env;
use std::path::{Path, PathBuf};

const ADVICE: &str =
    "write a path, such as ~/plainsong or /srv/plainsong, or leave the key out; variables are not replaced";

/// The home folder of this user.
pub(super) fn home() -> Option<PathBuf> {
    env::home_dir().filter(|home| home.is_absolute())
}

/// The folder for the data of programs: see the XDG base directory specification.
pub(super) fn data_home() -> Option<PathBuf> {
    let set = env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    set.or_else(|| Some(home()?.join(".local/share")))
}

/// Resolves a path from a config file in `folder`. `~/` is the home folder of this user. For a path that cannot be meant literally, such as
/// one that begins with a variable, the error says what to write instead.
pub fn resolve(folder: &Path, named: &Path) -> Result<PathBuf, &'static str> {
    let literal = folder.join(named);
    let text = named.to_string_lossy();
    let is_literal = !text.starts_with(['~', '$']) && !text.contains("://") && text != "null";
    if is_literal {
        return Ok(literal);
    }
    // Earlier releases took each path literally. A folder named `~` may hold the data of a cluster. `./~` shows which one is meant.
    if literal.exists() {
        return Ok(Path::new(".").join(literal));
    }
    let below_home = named.strip_prefix("~").ok().filter(|below| !below.as_os_str().is_empty());
    below_home.and_then(|below| Some(home()?.join(below))).ok_or(ADVICE)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_tilde_is_expanded_and_other_shell_syntax_is_refused_unless_the_literal_path_exists() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let folder = folder.path();
        let meant = |named: &str| resolve(folder, Path::new(named));
        assert_eq!(meant("data"), Ok(folder.join("data")));
        assert_eq!(meant("/srv/~x"), Ok("/srv/~x".into()));
        assert_eq!(meant("~/plainsong"), Ok(home().expect("a home folder").join("plainsong")));
        for named in ["~", "~bob/plainsong", "$HOME/plainsong", "${HOME}/plainsong", "file:///srv", "null"] {
            assert_eq!(meant(named), Err(ADVICE), "{named}");
        }
        for named in ["~/plainsong", "$HOME/plainsong"] {
            fs::create_dir_all(folder.join(named)).expect("our own");
            assert_eq!(meant(named), Ok(folder.join(named)), "an earlier release made it");
        }
    }
}
