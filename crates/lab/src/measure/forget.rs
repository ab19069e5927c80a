//! Measures how long clients wait while a cluster with a long history forgets. One client for each replica sends keyed messages, and moves
//! to another replica when its own takes its turn.
//!
//! The replicas share one disk here, so a turn also stalls those that keep serving. A plain copy of the same files shows by how much.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use drill::KeyedWriter;
use drill::load::{Load, Pace};

use super::{ANSWER_WAIT, binary, fill, plain_copy};

/// The longest wait of a client whose replica keeps serving, beyond that during a plain copy.
const STAYING_MAX: Duration = Duration::from_millis(500);
/// The longest wait of a client that has to move to another replica.
const MOVING_MAX: Duration = Duration::from_secs(3);

#[derive(clap::Args)]
pub struct Args {
    /// The number of messages that are stored beforehand.
    #[arg(long, default_value_t = 1_000_000)]
    messages: u64,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let mut cluster = fill::create_stopped_cluster(&[args.messages; 3], &fill::direct_messages(100))?;
    let ids = cluster.ids();
    for id in &ids {
        cluster.spawn(*id)?;
    }
    cluster.await_whole()?;
    for account in ["reader", "writer0", "writer1", "writer2"] {
        cluster.connect(1, ANSWER_WAIT)?.request_with_retries(&format!("1|{account}"))?;
    }
    let start_writer = |first: usize| {
        let mut order = ids.clone();
        order.rotate_left(first);
        Load::start(KeyedWriter::new(&format!("writer{first}"), "reader", cluster.addresses(&order)), Pace::STEADY, 1)
    };
    let loads: Vec<Load> = (0..ids.len()).map(start_writer).collect();
    for load in &loads {
        load.await_acks(100)?;
    }

    let began = Instant::now();
    let status =
        Command::new(binary()?).args(["forget", "--config"]).arg(cluster.config()).stdin(Stdio::null()).status()?;
    let took = began.elapsed();
    anyhow::ensure!(status.success(), "`plainsong forget` ended with {status}");
    let copying_began = Instant::now();
    for id in &ids {
        plain_copy::run(&cluster, *id)?;
    }

    let mut copying = Duration::ZERO;
    let mut staying = Duration::ZERO;
    let mut moving = Duration::ZERO;
    let mut messages = 0;
    for load in loads {
        let written = load.finish();
        anyhow::ensure!(written.gave_up.is_none(), "a client gave up: {:?}", written.gave_up);
        for sent in written.sent.iter().filter(|sent| sent.acked >= began) {
            let longest = if sent.began >= copying_began {
                &mut copying
            } else if sent.was_repeated {
                &mut moving
            } else {
                &mut staying
            };
            *longest = (sent.acked - sent.began).max(*longest);
            messages += 1;
        }
    }
    println!(
        "forget|stored={}|seconds={:.1}|sent={messages}|longest_staying_ms={}|longest_moving_ms={}|longest_plain_copy_ms={}",
        args.messages,
        took.as_secs_f64(),
        staying.as_millis(),
        moving.as_millis(),
        copying.as_millis()
    );
    anyhow::ensure!(staying <= STAYING_MAX + copying && moving <= MOVING_MAX, "clients waited too long");
    Ok(())
}
