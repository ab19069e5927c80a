//! A Docker engine with Compose that belongs to one test. It has no route to a registry, so its base images are made here.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use drill::wait_until;
use tempfile::TempDir;

use crate::network::enclosed;
use crate::{PATIENCE, run};

pub const SOURCE: &str = env!("CARGO_MANIFEST_DIR");
/// Where `.ci/packages` puts the test tools.
pub const TOOLS: &str = env!("CARGO_TARGET_TMPDIR");

pub struct Engine {
    /// The parent of the namespace in which the engine and its containers run.
    process: Child,
    control_group: String,
    folder: TempDir,
}

/// Runs `play` with a new engine, in a network of their own.
pub fn with_engine(play: impl FnOnce(&Engine) + Send) {
    enclosed(|| play(&Engine::start()));
}

fn search_path() -> String {
    format!("{TOOLS}/docker/bin:{}:/usr/sbin", std::env::var("PATH").unwrap_or_default())
}

impl Engine {
    fn start() -> Self {
        let compose = Path::new(TOOLS).join("compose/bin/docker-compose");
        assert!(compose.exists() && Path::new(TOOLS).join("docker/bin/dockerd").exists(), "run .ci/packages");
        let folder = tempfile::Builder::new().prefix("plainsong-engine-").tempdir().expect("a temporary folder");
        let at = |name| folder.path().join(name);
        fs::create_dir_all(at("client/cli-plugins")).expect("created");
        fs::create_dir(at("work")).expect("created");
        symlink(compose, at("client/cli-plugins/docker-compose")).expect("linked");
        let control_group = folder.path().file_name().expect("it has a name").to_string_lossy().into_owned();
        let log = File::create(at("log")).expect("created");

        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig=KILL", "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]);
        command.arg(format!("{SOURCE}/tests/package/engine.sh")).arg(folder.path()).arg(&control_group);
        command.env_clear().env("PATH", search_path()).stdout(log.try_clone().expect("a file")).stderr(log);
        let engine = Self { process: command.spawn().expect("setpriv is installed"), control_group, folder };
        let answers = || engine.shell("docker version").output().ok().filter(|output| output.status.success());
        if let Err(why) = wait_until("the engine answers", PATIENCE, answers) {
            panic!("{why}: {}", fs::read_to_string(engine.folder.path().join("log")).unwrap_or_default());
        }
        engine
    }

    /// Returns the folder in which scripts run.
    pub fn work(&self) -> PathBuf {
        self.folder.path().join("work")
    }

    /// Returns a shell that runs `script`, and in which `docker` uses this engine.
    pub fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(self.work()).env_clear().env("PATH", search_path());
        shell.env("DOCKER_HOST", format!("unix://{}/socket", self.folder.path().display()));
        shell.env("DOCKER_CONFIG", self.folder.path().join("client"));
        shell
    }

    /// Runs a script that must succeed, and returns both of its outputs.
    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        run(&mut self.shell(script))
    }

    /// Runs a script again and again until it succeeds.
    #[track_caller]
    pub fn await_success(&self, script: &str) {
        let succeeds = || self.shell(script).output().ok().filter(|output| output.status.success());
        if wait_until(script, PATIENCE, succeeds).is_err() {
            // This shows why it fails.
            self.run(script);
        }
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Ok(logs) = self.shell("docker ps -aq | xargs -rtn1 docker logs --tail 30 2>&1").output()
        {
            eprintln!("{}", String::from_utf8_lossy(&logs.stdout));
        }
        // The kernel then kills all processes of the namespace, and each control group can be removed once it is empty.
        let _ = self.process.kill();
        let _ = self.process.wait();
        let remove = "for group in /sys/fs/cgroup/$0 /sys/fs/cgroup/*/$0; do [ ! -d $group ] || find $group -type d -delete; done";
        let _ = wait_until("the control groups are removed", PATIENCE, || {
            let removed = Command::new("sh").args(["-ec", remove, &self.control_group]).output();
            removed.ok().filter(|output| output.status.success())
        });
    }
}
