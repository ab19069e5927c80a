//! The secret that the replicas of a cluster prove to each other. It is in `PLAINSONG_SECRET`, in `secret`, in the file that
//! `secret_file` names, or, if only this machine can reach the replicas, in `<data_dir>/secret`.
//!
//! # Promises
//! - The first replica that starts generates `<data_dir>/secret`. If several start at once, there is still one secret.
//! - That file appears complete, and is never replaced. A damaged one is an error: running replicas would have another
//!   secret than those that start with a new one.
//! - A secret that another user has put there is refused, because that user would know it.
//! - A byte order mark and white space around a secret do not count: [`without_padding`].
//! - No new cluster begins with a secret that can be guessed. One that has such a secret goes on, with a warning.
//! - A secret never prints itself.

use std::collections::HashSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{fmt, ops};

use chat::Hex;
use serde::Deserialize;

use super::environment::SECRET_VARIABLE;
use super::error::read_error_advice;
use super::{Config, ConfigError, Replication, new_file};
use crate::text::without_mark;

/// The minimum length of the cluster's secret, in bytes. A random secret of this length cannot be guessed.
pub const SECRET_BYTES_MIN: usize = 16;
/// With fewer different characters, a secret can be guessed. Of a million random ones of 16 hexadecimal digits, 30 have fewer.
const DIFFERENT_MIN: usize = 6;
/// The number of random bytes in a generated secret.
const GENERATED_BYTES: usize = 32;
/// The maximum size of a secret file. A larger file is not a secret, but the wrong file.
const FILE_BYTES_MAX: u64 = 4096;
/// The bit of a folder's mode that prevents users from moving the files of others, as in `/tmp`.
const STICKY: u32 = 0o1000;
/// The name of the generated file in `data_dir`, next to the folders of the replicas.
const GENERATED_FILE_NAME: &str = "secret";
/// The advice for a `secret_file` that cannot be used. A new secret on one host would lock its replica out.
const LOST: &str = "copy the file from another host of the cluster: all have the same one. Or correct `secret_file`. Only for a new \
                    cluster, generate one with `openssl rand -hex 32 > FILE`";

/// The cluster's secret. It can be read as a `str`, but formatting never shows it, because a config may be logged.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct Secret(String);

/// A secret that is not read from the place that the config file names whenever it is needed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum SuppliedSecret {
    /// There is none.
    #[default]
    None,
    /// The value of `PLAINSONG_SECRET`.
    Variable(Secret),
    /// The content of `secret_file`, as [`Config::preload_secret`] has read it.
    Preloaded(Secret),
}

impl Config {
    /// Returns the secret, for a command that connects to replicas. It is read from a file, unless the config contains it.
    pub fn read_secret(&self) -> Result<Secret, ConfigError> {
        if let SuppliedSecret::Preloaded(secret) = &self.supplied_secret {
            return Ok(secret.clone());
        }
        match self.secret_source() {
            SecretSource::Variable(secret) => Ok(secret.clone()),
            SecretSource::Config => Ok(self.secret.clone()),
            SecretSource::SecretFile(path) => read_configured(path),
            SecretSource::Generated(path) => read_generated(&path),
        }
    }

    /// Reads `secret_file` now, for a process that is about to lose the right to read it. If that fails, [`Config::read_secret`] tries
    /// again, and reports the error.
    pub fn preload_secret(&mut self) {
        if let SecretSource::SecretFile(path) = self.secret_source()
            && let Ok(secret) = read_configured(path)
        {
            self.supplied_secret = SuppliedSecret::Preloaded(secret);
        }
    }

    /// Generates the file that `secret_file` names, if it is missing. Replicas that do this at the same time get the same secret.
    pub fn create_secret_file(&self) -> Result<(), ConfigError> {
        let SecretSource::SecretFile(path) = self.secret_source() else { return Ok(()) };
        generate_if_missing(path, "let this user write there, or create the file with `openssl rand -hex 32 > FILE`")
    }

    /// Returns the secret for a replica that starts. If the config gives neither a secret nor a file for it, it is kept in a file in
    /// `data_dir`, which is generated if it is missing.
    pub fn read_or_create_secret(&self) -> Result<Secret, ConfigError> {
        if let SecretSource::Generated(path) = self.secret_source() {
            generate_if_missing(
                &path,
                "let this user write there, or name a file that holds the secret in `secret_file`",
            )?;
        }
        self.read_secret()
    }

    /// Describes where the secret is stored, for an operator to read.
    #[must_use]
    pub fn secret_location(&self) -> String {
        match self.secret_source() {
            SecretSource::Variable(_) => SECRET_VARIABLE.to_owned(),
            SecretSource::Config => "the config".to_owned(),
            SecretSource::SecretFile(path) => path.display().to_string(),
            SecretSource::Generated(path) => format!("{}, generated by the first replica that starts", path.display()),
        }
    }

    /// Logs a warning if other users of this machine can read the cluster secret that an operator has set. `file` is
    /// the config file.
    pub fn warn_if_readable(&self, file: &Path) {
        let (holder, advice) = match self.secret_source() {
            SecretSource::Config => (file, "`chmod o-r` it, or move the secret to a `secret_file`"),
            SecretSource::SecretFile(path) => (path, "`chmod o-r` it"),
            SecretSource::Variable(_) | SecretSource::Generated(_) => return,
        };
        if is_readable_by_all(holder) {
            log::warn!("{} holds the secret, and every user of this machine can read it: {advice}", holder.display());
        }
    }

    /// Checks whether the configured secret can be guessed. That is an error where a new cluster would be created with it, and otherwise a
    /// warning to show. `joins` says that this replica joins a cluster, and never creates one.
    pub fn secret_warning(&self, joins: bool) -> Result<Option<String>, ConfigError> {
        const GOOD: &str = "the output of `openssl rand -hex 32`, the same on every host";
        let location = match self.secret_source() {
            SecretSource::Variable(_) => SECRET_VARIABLE.to_owned(),
            SecretSource::Config => "`secret` in the config".to_owned(),
            SecretSource::SecretFile(path) => path.display().to_string(),
            SecretSource::Generated(_) => return Ok(None),
        };
        let secret = self.read_secret()?;
        let Some(what) = weakness(without_padding(&secret)) else {
            let advice =
                "to read it from a file, use `secret_file` or PLAINSONG_SECRET_FILE; all replicas must change at once";
            return Ok(misplaced(without_padding(&secret)).map(|what| {
                format!(
                    "{location} looks like {what}, but that text itself is the secret, and can be guessed: {advice}"
                )
            }));
        };
        // With `primary-backup` there is no --join, so a blank replica may be one that the others fill.
        if joins || self.has_run_here() || self.replication == Replication::PrimaryBackup {
            return Ok(Some(format!("{location} {what}: stop all replicas, replace it with {GOOD}, and start them")));
        }
        let known = "if the cluster has this secret already, start this replica with --join HOST:PORT of a member";
        Err(ConfigError::WeakSecret(format!("{location} {what}: replace it with {GOOD}; {known}")))
    }

    /// Returns whether the data folder of any replica of this config has content on this machine.
    fn has_run_here(&self) -> bool {
        let mut folders = self.replicas.iter().map(|replica| self.replica_dir(replica.id));
        folders.any(|folder| fs::read_dir(folder).is_ok_and(|mut found| found.next().is_some()))
    }

    fn secret_source(&self) -> SecretSource<'_> {
        if let SuppliedSecret::Variable(secret) = &self.supplied_secret {
            SecretSource::Variable(secret)
        } else if !self.secret.is_empty() {
            SecretSource::Config
        } else if !self.secret_file.as_os_str().is_empty() {
            SecretSource::SecretFile(&self.secret_file)
        } else {
            SecretSource::Generated(self.data_dir.join(GENERATED_FILE_NAME))
        }
    }
}

/// Where the cluster's secret is stored.
enum SecretSource<'a> {
    Variable(&'a Secret),
    Config,
    /// The file that the operator names.
    SecretFile(&'a Path),
    /// The generated file.
    Generated(PathBuf),
}

/// Strips the byte order mark and the white space that editors leave around a secret, unless the rest would be too short.
#[must_use]
pub fn without_padding(secret: &str) -> &str {
    let bare = without_mark(secret).trim();
    if bare.len() < SECRET_BYTES_MIN { secret } else { bare }
}

/// Returns why a secret that is long enough can still be guessed, or `None` if no weakness is found.
fn weakness(secret: &str) -> Option<&'static str> {
    let is_option = |word: &str| word.trim_start_matches('-').starts_with(char::is_alphabetic) && word.starts_with('-');
    if secret.starts_with("$(") || secret.starts_with("${") || secret.split_whitespace().skip(1).any(is_option) {
        return Some("is a command for a shell, and not its output");
    }
    let bytes = secret.as_bytes();
    let repeats = |length| bytes.chunks(length).all(|chunk| bytes.starts_with(chunk));
    // The lengths of a repeated text that is too short to be a secret.
    let mut lengths = 1..SECRET_BYTES_MIN.min(bytes.len() / 2 + 1);
    let different: HashSet<char> = secret.chars().collect();
    (different.len() < DIFFERENT_MIN || lengths.any(repeats)).then_some("repeats a few characters, and can be guessed")
}

/// Returns what a text seems to be, if it was only meant to lead to the secret. Base64 can begin with a slash too, but mixes its cases.
fn misplaced(secret: &str) -> Option<&'static str> {
    let has_root =
        ["./", "../", "~/", "file:", "/run/", "/etc/", "/var/", "/home/"].iter().any(|root| secret.starts_with(root));
    let is_lower_case_path = secret.contains('/') && !secret.contains(|char: char| char.is_uppercase() || char == '=');
    let is_variable =
        secret.strip_prefix('$').is_some_and(|name| name.chars().all(|char| char.is_ascii_uppercase() || char == '_'));
    let is_enclosed = [("{{", "}}"), ("<", ">"), ("%", "%")]
        .iter()
        .any(|(open, close)| secret.starts_with(open) && secret.ends_with(close));
    if is_variable || is_enclosed {
        Some("a template that was not filled in")
    } else {
        (has_root || is_lower_case_path || secret.starts_with('/') && Path::new(secret).exists()).then_some("a path")
    }
}

fn bad(path: &Path, what: impl Into<String>, advice: &'static str) -> ConfigError {
    ConfigError::Secret { path: path.to_owned(), what: what.into(), advice }
}

fn read_configured(path: &Path) -> Result<Secret, ConfigError> {
    let text = File::open(path)
        .and_then(read_text)
        .map_err(|cause| bad(path, format!("the secret cannot be read ({cause})"), read_error_advice(&cause, LOST)))?;
    let line = text.strip_suffix('\n').map_or(&*text, |line| line.strip_suffix('\r').unwrap_or(line));
    let bytes = line.trim().len();
    if bytes < SECRET_BYTES_MIN {
        let what = format!("this secret has {bytes} bytes, and at least {SECRET_BYTES_MIN} are needed");
        return Err(bad(path, what, LOST));
    }
    Ok(Secret(line.to_owned()))
}

fn read_generated(path: &Path) -> Result<Secret, ConfigError> {
    // A link may lead to a file that another user knows. Opening a pipe must not block.
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let file = OpenOptions::new().read(true).custom_flags(flags).open(path).map_err(|cause| match cause.kind() {
        io::ErrorKind::NotFound => ConfigError::NoSecret { path: path.to_owned() },
        io::ErrorKind::PermissionDenied => bad(
            path,
            "the secret belongs to another user",
            "run this as the user of the replicas, or name a file that this user can read in `secret_file`",
        ),
        _ => bad(
            path,
            format!("the secret cannot be read ({cause})"),
            "it must be a regular file, not a link: see `secret_file`",
        ),
    })?;
    require_own(path, &file)?;
    let text = read_text(file).unwrap_or_default();
    let line = text.strip_suffix('\n').unwrap_or_default();
    if line.len() != 2 * GENERATED_BYTES || !line.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        let advice =
            "stop all replicas, remove the file, and start them: they generate a new one. Nothing else is lost";
        return Err(bad(path, "the secret is damaged", advice));
    }
    Ok(Secret(line.to_owned()))
}

/// Refuses a file of another user, and corrects the mode of one that others can read. The owner of the folder could
/// replace everything in it, and so is trusted.
fn require_own(path: &Path, file: &File) -> Result<(), ConfigError> {
    let look = |cause| bad(path, format!("the secret cannot be read ({cause})"), "let this user read it");
    let found = file.metadata().map_err(look)?;
    let folder = path.parent().map(fs::metadata).transpose().map_err(look)?;
    let is_own =
        found.uid() == rustix::process::geteuid().as_raw() || folder.as_ref().is_some_and(|f| f.uid() == found.uid());
    if !found.is_file() || !is_own {
        let advice = "find out who did it; choose a `data_dir` in which only this user can write";
        return Err(bad(path, "another user has put this here, and would know the secret", advice));
    }
    let open_folder = folder.filter(|folder| folder.mode() & 0o002 != 0 && folder.mode() & STICKY == 0);
    if open_folder.is_some() {
        log::warn!(
            "every user of this machine can replace the files next to {}: `chmod o-w` their folder",
            path.display()
        );
    }
    if found.mode() & 0o077 != 0 {
        let closed = file.set_permissions(fs::Permissions::from_mode(0o600));
        log::warn!(
            "other users could read the secret in {}{}: if one of them is not trusted, stop all replicas, remove the file, and \
             start them",
            path.display(),
            closed.map_or_else(|cause| format!(", and still can ({cause})"), |()| String::new())
        );
    }
    Ok(())
}

fn read_text(file: File) -> io::Result<String> {
    let mut text = String::new();
    if file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text)? as u64 > FILE_BYTES_MAX {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {FILE_BYTES_MAX} bytes")));
    }
    Ok(text)
}

/// Returns a new random secret for a cluster, in hexadecimal digits.
pub fn generate_secret() -> io::Result<String> {
    let mut random = [0; GENERATED_BYTES];
    getrandom::fill(&mut random).map_err(io::Error::other)?;
    Ok(Hex(&random).to_string())
}

fn generate_if_missing(path: &Path, advice: &'static str) -> Result<(), ConfigError> {
    if !fs::symlink_metadata(path).is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
        return Ok(());
    }
    generate(path).map_err(|cause| bad(path, format!("the secret of the cluster cannot be written ({cause})"), advice))
}

/// Stores a new secret, unless another replica has done so first: then that one is valid.
fn generate(path: &Path) -> io::Result<()> {
    let line = generate_secret()?;
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    match new_file::write(&line, path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Ok(()),
        written => written?,
    }
    log::info!("generated a secret for the cluster: {}", path.display());
    Ok(())
}

/// Returns whether every user of this machine can read `file`, judging by its permissions and those of the directories
/// above it.
#[must_use]
pub fn is_readable_by_all(file: &Path) -> bool {
    let allows = |path: &Path, bit| fs::metadata(path).is_ok_and(|found| found.mode() & bit != 0);
    fs::canonicalize(file)
        .is_ok_and(|file| allows(&file, 0o004) && file.ancestors().skip(1).all(|dir| allows(dir, 0o001)))
}

impl ops::Deref for Secret {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Secret {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "Secret(none)" } else { "Secret(…)" })
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::sync::Barrier;
    use std::thread;

    use tempfile::{TempDir, tempdir};

    use super::*;

    fn local(folder: &TempDir) -> Config {
        Config { data_dir: folder.path().join("data"), ..Config::default() }
    }

    #[track_caller]
    fn assert_refused(config: &Config, what: &str) {
        let before = fs::symlink_metadata(config.data_dir.join(GENERATED_FILE_NAME)).expect("it is there").ino();
        let error = config.read_or_create_secret().expect_err(what).to_string();
        assert!(error.contains(what), "{error}");
        let after = fs::symlink_metadata(config.data_dir.join(GENERATED_FILE_NAME)).expect("it is there").ino();
        assert_eq!(before, after, "never replaced");
    }

    #[test]
    fn replicas_that_start_at_the_same_moment_agree_on_one_secret() {
        const REPLICAS: usize = 5;
        for _ in 0..20 {
            let folder = tempdir().expect("a temporary folder");
            let config = local(&folder);
            let start = Barrier::new(REPLICAS);
            let secrets: Vec<Secret> = thread::scope(|scope| {
                let generate = || {
                    start.wait();
                    config.read_or_create_secret().expect("made, or found")
                };
                let threads = [(); REPLICAS].map(|()| scope.spawn(generate));
                threads.into_iter().map(|thread| thread.join().expect("it does not panic")).collect()
            });
            assert!(secrets.iter().all(|secret| *secret == secrets[0] && secret.len() == 2 * GENERATED_BYTES));
            let files: Vec<_> = fs::read_dir(&config.data_dir).expect("a folder").flatten().collect();
            assert_eq!(files.len(), 1, "no temporary file is left: {files:?}");
            assert_eq!(files[0].metadata().expect("it is there").mode() & 0o777, 0o600);
            assert_eq!(config.read_secret().expect("it is there"), secrets[0]);
        }
    }

    #[test]
    fn a_command_generates_no_secret() {
        let folder = tempdir().expect("a temporary folder");
        let error = local(&folder).read_secret().expect_err("there is none").to_string();
        assert!(error.contains("no secret yet") && error.contains("`secret_file`"), "{error}");
        assert!(!folder.path().join("data").exists());
    }

    #[test]
    fn a_damaged_secret_is_an_error_and_is_not_replaced() {
        let folder = tempdir().expect("a temporary folder");
        let config = local(&folder);
        let whole = config.read_or_create_secret().expect("made");
        let file = config.data_dir.join(GENERATED_FILE_NAME);
        for text in ["", "\n", &whole[..40], &whole, &format!("{}x\n", &whole[1..])] {
            fs::write(&file, text).expect("written");
            assert_refused(&config, "the secret is damaged");
        }
    }

    #[test]
    fn loose_permissions_of_a_secret_are_fixed_and_a_symlink_is_not_followed() {
        let folder = tempdir().expect("a temporary folder");
        let config = local(&folder);
        let secret = config.read_or_create_secret().expect("made");
        let file = config.data_dir.join(GENERATED_FILE_NAME);
        let elsewhere = folder.path().join("elsewhere");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).expect("our own");
        assert_eq!(config.read_secret().expect("it is there"), secret);
        assert_eq!(fs::metadata(&file).expect("it is there").mode() & 0o777, 0o600);
        fs::rename(&file, &elsewhere).expect("moved");
        symlink(&elsewhere, &file).expect("linked");
        assert_refused(&config, "cannot be read");
    }

    /// Another user puts a secret into a folder like `/tmp` before the first replica starts.
    #[test]
    fn a_secret_that_another_user_has_created_is_refused() {
        const NOBODY: u32 = 65_534;
        let folder = tempdir().expect("a temporary folder");
        let config = local(&folder);
        let secret = config.read_or_create_secret().expect("made");
        let file = config.data_dir.join(GENERATED_FILE_NAME);
        if std::os::unix::fs::chown(&file, Some(NOBODY), None).is_err() {
            return; // Only root can play two users.
        }
        assert_refused(&config, "another user has put this here");
        std::os::unix::fs::chown(&config.data_dir, Some(NOBODY), None).expect("as before");
        assert_eq!(config.read_secret().expect("all in the folder is that user's"), secret);
    }

    #[test]
    fn a_named_file_holds_the_secret_without_its_line_end_and_is_long_enough() {
        let folder = tempdir().expect("a temporary folder");
        let file = folder.path().join("key");
        let config = Config { secret_file: file.clone(), ..local(&folder) };
        let lost = config.read_or_create_secret().expect_err("there is none").to_string();
        let (first, _) = lost.split_once("openssl rand -hex 32").expect("it says how to make one");
        assert!(first.contains("copy the file from another host"), "{lost}");
        for (text, secret) in [
            ("0123456789abcdef", Some("0123456789abcdef")),
            ("0123456789abcdef\n", Some("0123456789abcdef")),
            ("0123456789abcdef\r\n", Some("0123456789abcdef")),
            ("0123456789abcde\n", None),
            ("                 \n", None),
            ("", None),
        ] {
            fs::write(&file, text).expect("written");
            assert_eq!(config.read_or_create_secret().ok(), secret.map(Secret::from), "{text:?}");
        }
        // What `openssl rand -hex 32 > key` leaves in an old PowerShell.
        fs::write(&file, b"\xff\xfe0\x001\x002\x003\x00").expect("written");
        assert!(config.read_or_create_secret().expect_err("UTF-16").to_string().contains("save the file as UTF-8"));
        fs::write(&file, "x".repeat(5000)).expect("written");
        assert!(config.read_or_create_secret().is_err(), "the wrong file");
        assert!(!config.data_dir.exists(), "no other one is made");
    }

    /// The same secret on three hosts, saved by three editors.
    #[test]
    fn characters_that_editors_add_around_a_secret_are_ignored() {
        let folder = tempdir().expect("a temporary folder");
        let file = folder.path().join("key");
        let config = Config { secret_file: file.clone(), ..local(&folder) };
        for (text, written) in [
            ("0123456789abcdef\n", "0123456789abcdef"),
            ("\u{feff}0123456789abcdef\r\n", "\u{feff}0123456789abcdef"),
            ("0123456789abcdef \n", "0123456789abcdef "),
            ("0123456789abcdef\n\n", "0123456789abcdef\n"),
        ] {
            fs::write(&file, text).expect("written");
            let secret = config.read_secret().expect("it is long enough");
            assert_eq!(&*secret, written);
            assert_eq!(without_padding(&secret), "0123456789abcdef");
        }
        for whole in ["0123456789 abcdef", "\u{feff}0123456789abcde", "0123456789abcde  "] {
            assert_eq!(without_padding(whole), whole, "nothing is left out, or else too little would be left");
        }
    }

    #[test]
    fn a_weak_secret_is_refused_for_a_new_cluster_but_not_for_an_existing_one() {
        let folder = tempdir().expect("a temporary folder");
        let replicas =
            Config::parse(b"replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]").expect("sound");
        let config = Config { data_dir: folder.path().to_owned(), ..replicas };
        let warning = |secret: &str, joins| {
            let config = Config { secret: secret.into(), ..config.clone() };
            config.secret_warning(joins).map_err(|error| error.to_string())
        };
        for (secret, what) in [
            ("openssl rand -hex 32", "is a command"),
            ("$(openssl rand 32)", "is a command"),
            ("${PLAINSONG_SECRET}", "is a command"),
            ("aaaaaaaaaaaaaaaa", "repeats a few"),
            ("changemechangeme", "repeats a few"),
            ("0000000000000001", "repeats a few"),
        ] {
            let refused = warning(secret, false).expect_err(secret);
            assert!(refused.contains(what) && refused.contains("the output of `openssl rand -hex 32`"), "{refused}");
            assert!(refused.starts_with("`secret` in the config "), "{refused}");
            assert!(warning(secret, true).is_ok_and(|warning| warning.is_some()), "the cluster has it already");
        }
        for secret in [
            "correct horse battery staple",
            "well - known - by - all",
            "0123456789abcdef",
            "9f86d081884c7d659a2feaa0c55ad015",
            "n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is",
            "f47ac10b-58cc-4372-a567-0e02b2c3d479",
            "-hex is the first word",
            "long enough alone, long enough alone, ",
        ] {
            assert_eq!(warning(secret, false), Ok(None), "{secret}");
        }
        fs::create_dir_all(config.replica_dir(1).join("set-aside")).expect("our own");
        let cause = warning("openssl rand -hex 32", false).expect("it has run").expect("a remark");
        assert!(cause.contains("stop all replicas"), "{cause}");
    }

    #[test]
    fn a_file_is_world_readable_only_if_its_folder_is_accessible() {
        let folder = tempdir().expect("a temporary folder");
        let file = folder.path().join("config.yaml");
        fs::write(&file, "").expect("written");
        for (file_mode, folder_mode, is_open) in [(0o644, 0o755, true), (0o640, 0o755, false), (0o644, 0o700, false)] {
            fs::set_permissions(&file, fs::Permissions::from_mode(file_mode)).expect("our own");
            fs::set_permissions(folder.path(), fs::Permissions::from_mode(folder_mode)).expect("our own");
            assert_eq!(is_readable_by_all(&file), is_open, "{file_mode:o} in {folder_mode:o}");
        }
    }

    #[test]
    fn a_secret_is_never_printed() {
        let config = Config { secret: "hush".into(), ..Config::default() };
        assert!(!format!("{config:?}").contains("hush"));
        assert_eq!(&*config.secret, "hush");
    }

    #[test]
    fn a_path_or_a_template_gets_a_warning_and_still_loads() {
        let warning = |text: &str| {
            Config { secret: text.into(), ..Config::default() }.secret_warning(false).expect("it is no error")
        };
        for text in [
            "/run/secrets/plainsong",
            "secrets/cluster.txt",
            "{{ vault_secret }}",
            "$PLAINSONG_SECRET",
            "<put the secret here>",
        ] {
            assert!(
                warning(text).is_some_and(|warning| warning.contains("secret_file") && !warning.contains(text)),
                "{text}"
            );
        }
        assert_eq!(warning("/k9Xq2/Zr8Lw0aB7nT4vYc=="), None);
    }
}
