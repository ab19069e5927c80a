//! Clusters whose replicas are started by a shell script, which may choose their release or supervise them.

use std::fs;
use std::path::Path;

use drill::{Cluster, ClusterOptions, Host};
use tempfile::TempDir;

/// Writes a script to `file`, and starts a cluster through it. The script gets a replica's id, and then its command. `before` may
/// prepare the cluster's directory.
pub fn start_behind(
    file: &Path,
    script: &str,
    program: &Path,
    options: &ClusterOptions,
    before: impl Fn(&Cluster),
) -> Cluster {
    fs::write(file, script).expect("written");
    let mut hosts = Host::loopback(options.replicas);
    for (id, host) in (1_u16..).zip(&mut hosts) {
        host.enter = vec!["sh".to_owned(), file.display().to_string(), id.to_string()];
    }
    let prepare = |cluster: &Cluster| {
        before(cluster);
        Ok(())
    };
    Cluster::start_on(program, options, &hosts, prepare).expect("a fresh cluster")
}

/// A cluster in which each replica runs one of two releases.
pub struct Installed {
    pub cluster: Cluster,
    folder: TempDir,
}

impl Installed {
    /// All replicas begin with the `earlier` program. `later` is the line of shell that runs the other release, with the arguments
    /// in `$@`.
    pub fn start(earlier: &Path, later: &str, options: &ClusterOptions, before: impl Fn(&Cluster)) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let script = format!("id=$1; shift\n[ -e \"$0.$id\" ] || exec \"$@\"\nshift\n{later}\n");
        Self { cluster: start_behind(&folder.path().join("start"), &script, earlier, options, before), folder }
    }

    /// Chooses the release for the next start of a replica.
    pub fn choose(&self, id: u16, is_later: bool) {
        let mark = self.folder.path().join(format!("start.{id}"));
        if is_later { fs::write(mark, "") } else { fs::remove_file(mark) }.expect("the folder is ours");
    }

    /// Stops a replica, starts it with this release, and waits until it votes.
    pub fn install(&mut self, id: u16, is_later: bool) {
        assert_eq!(self.cluster.terminate(id).expect("it ran").code(), Some(0));
        self.choose(id, is_later);
        self.cluster.restart(id).expect("it starts");
        self.cluster.await_whole().expect("it votes again");
    }
}
