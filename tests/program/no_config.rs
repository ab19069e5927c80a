//! The program alone, in a folder without a config: it uses the built-in one, with its data in the user's data folder, or the addresses
//! that its user types.

use std::path::Path;
use std::process::{Command, Output};

use plainsong_server::config::Config;
use tempfile::TempDir;

/// An empty folder, and a user whose home folder is as empty.
struct Newcomer {
    folder: TempDir,
    home: TempDir,
}

impl Newcomer {
    fn new() -> Self {
        let folder = || tempfile::tempdir().expect("a temporary folder");
        Self { folder: folder(), home: folder() }
    }

    /// Runs a line of a shell in which `plainsong` is the program.
    fn types(&self, line: &str) -> Output {
        let program = Path::new(env!("CARGO_BIN_EXE_plainsong")).parent().expect("it is in a folder");
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(self.folder.path()).env_clear();
        shell.env("PATH", format!("{}:/usr/bin:/bin", program.display())).env("HOME", self.home.path());
        shell.output().expect("there is a shell")
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("UTF-8")
}

#[test]
fn without_a_config_commands_use_the_built_in_one_and_say_so() {
    let newcomer = Newcomer::new();
    let data = newcomer.home.path().join(".local/share/plainsong");
    let checked = newcomer.types("plainsong check-config");
    let said = text(&checked.stdout);
    assert!(checked.status.success() && said.starts_with("no config.yaml here: the built-in config: good\n"), "{said}");
    assert!(said.contains("5 replicas") && said.contains(&format!("data in {}\n", data.display())), "{said}");

    for (line, log) in [
        ("plainsong log -i 1", data.join("1/log.db")),
        ("XDG_DATA_HOME=/no/such/place plainsong log -i 1", "/no/such/place/plainsong/1/log.db".into()),
        ("plainsong log -i 1 --data=~/elsewhere", newcomer.home.path().join("elsewhere/1/log.db")),
    ] {
        let output = newcomer.types(line);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(66), "{said}");
        assert_eq!(said.matches("no config.yaml here: using the built-in config, with data in ").count(), 1, "{said}");
        assert!(said.contains(log.to_str().expect("UTF-8")), "{said}");
    }
    assert!(!data.exists(), "a command that reads makes no folder");
}

#[test]
fn a_config_that_is_named_must_exist() {
    let newcomer = Newcomer::new();
    for line in ["plainsong cluster --config config.yaml", "plainsong status --config other.yaml"] {
        let output = newcomer.types(line);
        let said = text(&output.stderr);
        assert!(
            output.status.code() == Some(78) && said.contains("no such file: name one with --config FILE"),
            "{said}"
        );
    }
    // A link that leads nowhere is a mistake, and not the wish for another cluster.
    let output = newcomer.types("ln -s gone.yaml config.yaml && plainsong cluster");
    assert_eq!(output.status.code(), Some(78), "{}", text(&output.stderr));
}

/// The shell makes an empty `config.yaml` before the program starts.
#[test]
fn a_printed_config_can_be_saved_and_used_as_the_config_file() {
    let newcomer = Newcomer::new();
    let output = newcomer.types("plainsong check-config --print > config.yaml && plainsong check-config");
    let said = text(&output.stdout);
    assert!(output.status.success() && said.starts_with("config.yaml: good\n"), "{said}{}", text(&output.stderr));
    let own = Config::load(&newcomer.folder.path().join("config.yaml")).expect("sound");
    assert_eq!(own.data_dir, newcomer.home.path().join(".local/share/plainsong"), "the cluster keeps its data");
    let again = newcomer.types("plainsong check-config --print > again.yaml && plainsong check-config again.yaml");
    assert!(again.status.success(), "{}", text(&again.stderr));
    assert_eq!(Config::load(&newcomer.folder.path().join("again.yaml")).expect("sound"), own);
}

/// Otherwise the command would wait, and then report that the cluster is down.
#[test]
fn a_mistyped_address_is_a_usage_error_in_every_command() {
    let newcomer = Newcomer::new();
    let url = "http://127.0.0.1:8001";
    for line in [
        format!("plainsong client --server {url}"),
        format!("plainsong status --server {url}"),
        format!("plainsong bench --server {url}"),
        format!("plainsong room list --member {url}"),
        format!("plainsong leave -i 1 --member {url}"),
        format!("plainsong server -i 1 --join {url}"),
        format!("PLAINSONG_SERVERS={url} plainsong send --as a b hi"),
    ] {
        let output = newcomer.types(&line);
        let said = text(&output.stderr);
        let is_explained = said.contains("is a URL: write HOST:PORT, as in chat.example:");
        assert!(output.status.code() == Some(2) && is_explained, "{line}: {said}");
    }
}
