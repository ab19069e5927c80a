//! Copies a replica's databases without any of Plainsong's code. That shows what the machine itself charges for an operation that rewrites
//! them, because fresh page cache and large syncs are far more expensive on some machines than on others.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::time::Duration;

use drill::Cluster;

use crate::proc;

const CHUNK_BYTES: usize = 1 << 20;

/// Makes durable copies of the log and the state, discards them, and returns the processor time of copying.
pub fn run(cluster: &Cluster, id: u16) -> anyhow::Result<Duration> {
    let before = proc::cpu_of_this_thread()?;
    let mut copy = tempfile::tempfile_in(cluster.dir())?;
    for name in ["log.db", "state.db"] {
        // `io::copy` would let the file system share the blocks.
        let mut database = BufReader::with_capacity(CHUNK_BYTES, File::open(cluster.data_dir(id).join(name))?);
        while let chunk @ [_, ..] = database.fill_buf()? {
            copy.write_all(chunk)?;
            let copied = chunk.len();
            database.consume(copied);
        }
        copy.sync_all()?;
    }
    Ok(proc::cpu_of_this_thread()? - before)
}
