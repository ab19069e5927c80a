//! The container image.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use drill::{LineClient, wait_until};

use crate::network::enclosed;
use crate::program::package;
use crate::{PATIENCE, run};

/// How long a stop may take.
const STOP_MAX: Duration = Duration::from_secs(5);
/// The port in `packaging/container.yaml`.
const PORT: u16 = 5001;

/// podman with all of its files in this folder.
fn podman(folder: &Path) -> Command {
    let mut podman = Command::new("podman");
    podman.arg("--root").arg(folder.join("root")).arg("--runroot").arg(folder.join("run"));
    podman.args(["--storage-driver=vfs", "--cgroup-manager=cgroupfs"]);
    // The other one, crun, refuses machines with cgroups of both versions.
    if Command::new("runc").arg("--version").output().is_ok() {
        podman.arg("--runtime=runc");
    }
    podman
}

/// Starts the image. Its limits are below those of this machine, which podman may otherwise not be permitted to raise.
fn start(folder: &Path) -> Child {
    let mut container = podman(folder);
    container.args(["run", "--rm", "--name=plainsong", "--network=host", "--ulimit=nofile=1024:1024"]);
    container.args(["--ulimit=nproc=1024:1024", "--volume=messages:/var/lib/plainsong", "plainsong"]);
    container.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().expect("podman runs")
}

#[test]
#[ignore = "needs root and Podman"]
fn the_image_serves_keeps_its_messages_and_stops_in_time() {
    package();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    let build = ["build", "--quiet", "--isolation=chroot", "--tag=plainsong", env!("CARGO_MANIFEST_DIR")];
    run(podman(folder).args(build));
    let in_volume = |script: &str| {
        let volume = folder.join("root/volumes/messages/_data");
        run(Command::new("sh").args(["-ec", script]).current_dir(volume))
    };
    enclosed(|| {
        for (request, user) in [("create|alice", "65532"), ("login|alice", "65532"), ("login|alice", "0")] {
            if user == "0" {
                // As an earlier image has left it.
                in_volume("chown -R 0:0 .");
            }
            let mut container = start(folder);
            let connected = wait_until("the image serves", PATIENCE, || {
                let ended = container.try_wait().expect("our own child");
                LineClient::connect(([127, 0, 0, 1], PORT).into(), PATIENCE).map(Some).ok().or(ended.map(|_| None))
            });
            let Some(mut client) = connected.expect("it serves, or ends") else {
                let output = container.wait_with_output().expect("our own child");
                panic!("the container has ended: {}", String::from_utf8_lossy(&output.stderr));
            };
            client.request_ok(request).expect("the account is there when the image starts again");
            let pid = run(podman(folder).args(["inspect", "--format={{.State.Pid}}", "plainsong"]));
            let pid = pid.lines().next().expect("a process id");
            let users =
                in_volume(&format!("awk '/^Uid/ {{ print $2; print $3; print $4 }}' /proc/{pid}/task/*/status"));
            let owners = in_volume("find . -printf '%U\\n'");
            assert!(users.lines().chain(owners.lines()).all(|found| found == user), "{users}{owners}");
            let stopping = Instant::now();
            run(podman(folder).args(["kill", "--signal=TERM", "plainsong"]));
            assert!(container.wait().expect("our own child").success());
            assert!(stopping.elapsed() < STOP_MAX, "{:?}", stopping.elapsed());
        }
    });
}
