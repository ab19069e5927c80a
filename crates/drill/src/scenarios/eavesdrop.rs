//! Records the traffic between the replicas' hosts.
//!
//! Holds: Links between hosts are encrypted, and no relay can read them.

use crate::DrillError;
use crate::load::ACK_WAIT;
use crate::recorder::{Capture, Recorder};
use crate::stage::{BETWEEN, DrillRun, READER, WRITER};

/// An account with a password, whose hash all replicas store.
const ACCOUNT: &str = "eve-is-listening";
/// How every text of the writer begins.
const TEXT: &str = "message";

/// Checks that nothing passes between replicas in plain text. The leader is killed meanwhile, so that new handshakes are recorded too. A
/// router between the replicas' network namespaces records every packet. As a check of the method, the recording must contain the clients'
/// plain text.
pub fn eavesdrop(stage: &mut DrillRun) -> Result<(), DrillError> {
    let ids = stage.cluster.ids();
    let ports = ids.iter().map(|&id| stage.cluster.internal_address(id).port()).collect();
    let recorder = Recorder::start(ports)?;
    let (leader, followers) = stage.route_through_followers()?;
    stage.cluster.connect(followers[0], ACK_WAIT)?.request_ok(&format!("1|{ACCOUNT}|a secret"))?;
    stage.await_acks(stage.options.messages / 4)?;
    stage.kill(&[leader])?;
    stage.await_acks(BETWEEN)?;
    stage.restart_and_recover(&[leader])?;
    stage.await_acks(BETWEEN)?;
    let Capture { inside, outside } = recorder.stop();
    stage.add_fact("recorded_kib", inside.iter().map(Vec::len).sum::<usize>() >> 10);
    // Clients spoke to the same hosts in plain text: what was not recorded of them would not be of the replicas.
    stage.check(outside.iter().any(|printed| holds(printed, TEXT)), "the recorder recorded nothing");
    for word in [TEXT, WRITER, READER, ACCOUNT, "argon2", "drill", "hello|", "entry|"] {
        let is_clear = inside.iter().any(|printed| holds(printed, word));
        stage.check(!is_clear, &format!("{word:?} passed between two hosts in the clear"));
    }
    Ok(())
}

fn holds(printed: &[u8], word: &str) -> bool {
    printed.windows(word.len()).any(|window| window == word.as_bytes())
}
