//! An `oncall.command` for drills and measurements: a shell script that records its calls, and can be made to fail on some replicas.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

use crate::{Cluster, DrillError, wait_until};

/// How many milliseconds the script runs: about as long as a request to a phone service takes.
pub const RUN_MS: u64 = 200;
/// The file in the cluster's directory to which each successful call appends a line.
pub const CALLS_FILE: &str = "calls";
/// The file to which each failed call appends a byte.
const FAILURES_FILE: &str = "failures";

/// One successful call of the script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// When the command started, in milliseconds since the Unix epoch.
    pub started_ms: i64,
    /// The account to page.
    pub account: String,
    /// The id of the incident.
    pub incident: String,
}

/// Writes the script to `page.sh` in the cluster's directory.
pub fn install_command(cluster: &Cluster) -> Result<(), DrillError> {
    let script = format!(
        r#"#!/bin/sh
cd "${{0%/*}}"
if [ -s "fails-$PPID" ]; then echo >>{FAILURES_FILE}; exit 1; fi
echo "$(date +%s%3N)|$1|$3" >>{CALLS_FILE}
exec sleep {}
"#,
        RUN_MS as f64 / 1000.0
    );
    let path = cluster.dir().join("page.sh");
    fs::write(&path, script)
        .and_then(|()| fs::set_permissions(&path, fs::Permissions::from_mode(0o700)))
        .and_then(|()| fs::write(cluster.dir().join(CALLS_FILE), ""))
        .and_then(|()| fs::write(cluster.dir().join(FAILURES_FILE), ""))
        .map_err(DrillError::io("write the command for pages"))
}

/// Makes the script fail at once on these replicas until they are restarted, and work on the others.
pub fn fail_at(cluster: &Cluster, failing: &[u16]) -> Result<(), DrillError> {
    for id in cluster.running() {
        let flag = cluster.dir().join(format!("fails-{}", cluster.pid(id)?.as_raw_nonzero()));
        fs::write(flag, if failing.contains(&id) { "yes" } else { "" }).map_err(DrillError::io("break the command"))?;
    }
    Ok(())
}

/// Returns how many calls have failed so far.
pub fn count_failures(cluster: &Cluster) -> Result<usize, DrillError> {
    Ok(fs::read(cluster.dir().join(FAILURES_FILE)).map_err(DrillError::io("read the command's failures"))?.len())
}

/// Waits for the first successful call for an incident.
pub fn await_call(cluster: &Cluster, incident: &str, timeout: Duration) -> Result<Call, DrillError> {
    wait_until(&format!("the page of incident {incident} goes out"), timeout, || {
        read_calls(cluster).map(|calls| calls.into_iter().find(|call| call.incident == incident)).transpose()
    })?
}

/// Returns the successful calls so far, in the order in which they were recorded.
pub fn read_calls(cluster: &Cluster) -> Result<Vec<Call>, DrillError> {
    let text =
        fs::read_to_string(cluster.dir().join(CALLS_FILE)).map_err(DrillError::io("read the command's calls"))?;
    // A line without its LF is still being written.
    text.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n')).map(parse_call).collect()
}

fn parse_call(line: &str) -> Result<Call, DrillError> {
    if let [time, account, incident] = Vec::from_iter(line.split('|'))[..]
        && let Ok(started_ms) = time.parse()
    {
        return Ok(Call { started_ms, account: account.to_owned(), incident: incident.to_owned() });
    }
    Err(DrillError::Protocol { what: "a call of the command", line: line.to_owned() })
}
