//! The errors with which a replica fails to start, or stops.

use std::io;
use std::path::PathBuf;

use plainsong_consensus::ClusterId;
use plainsong_storage::StorageError;

/// Why a replica does not run, or has stopped.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the error messages describe the variants")]
pub enum ServerError {
    #[error("no replica {id} in the config: it names {known}; choose one with -i, or add it to `replicas`")]
    NoSuchReplica { id: u16, known: String },
    /// A setting that does not work, such as a host that is not this machine.
    #[error("{0}")]
    Config(String),
    #[error("{0} is in use: find the process with `ss -ltnp` and stop it, or choose another port in the config")]
    PortTaken(String),
    #[error(
        "this user may not listen on {0}: choose a port above 1023 in the config, or let the service plainsong@ID run the replica"
    )]
    PortClosed(String),
    #[error("this replica cannot join: {0}")]
    JoinRefused(String),
    #[error(
        "replica {id} was removed from the cluster, and has stopped; to add it again, move {} aside, and start it \
         with --join HOST:PORT of a member",
        dir.display()
    )]
    Removed { id: u16, dir: PathBuf },
    /// `refill` is a command, and `lost` the option of `recover` that names the other replicas.
    #[error(
        "replica {id} has stopped, because a recovery has replaced its cluster with the cluster {successor}; nothing was deleted\n\
         to set its data aside, so that it can join that cluster, run `{refill}`\n\
         if the recovery was a mistake, stop all replicas of that cluster, run `plainsong recover --force -i {id}{lost}`, and start this \
         replica: the others then stop in the same way, and what only they have leaves the chat"
    )]
    Succeeded { id: u16, successor: ClusterId, refill: String, lost: String },
    #[error("another process already runs as replica {0} of this cluster: stop it, or use another id for this one")]
    DuplicateId(u16),
    /// The disk has failed, or the data directory is damaged, is locked or belongs to another replica.
    #[error("{0}")]
    Storage(String),
    /// The disk is full, even after the space that the replica holds in reserve was released.
    #[error("the disk is full, and the replica cannot start: free some space")]
    DiskFull,
    /// The files need another release of this program.
    #[error("{0}")]
    OtherRelease(String),
    #[error("{what}: {source}")]
    System { what: &'static str, source: io::Error },
}

impl ServerError {
    /// Converts an error from opening or using the data directory into the matching variant.
    pub(super) fn from_storage(error: StorageError) -> Self {
        if error.can_retry() {
            Self::DiskFull
        } else if error.is_of_another_release() {
            Self::OtherRelease(error.to_string())
        } else {
            Self::Storage(error.to_string())
        }
    }
}
