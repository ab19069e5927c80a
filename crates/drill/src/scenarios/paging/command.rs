//! The drill's `oncall.command`: a shell script that records each of its calls in a file.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::{Cluster, DrillError};

/// In the test of on-call paging, how many milliseconds the script runs that stands in for paging a person (the
/// `oncall.command` setting). That is about as long as a request to a phone service takes.
pub const RUN_MS: u64 = 200;
/// The file in the cluster's directory to which each call appends a line.
const CALLS_FILE: &str = "calls";

/// One recorded call of the test's `oncall.command`, the script that stands in for paging a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// When the command started, in milliseconds since the Unix epoch.
    pub started_ms: i64,
    /// The account to page.
    pub account: String,
    /// The id of the incident.
    pub incident: String,
}

/// For the test of on-call paging, writes two files to the cluster's directory: the script that replicas run in place
/// of paging a person (the `oncall.command` setting), and the empty file in which it records its calls.
pub fn install_command(cluster: &Cluster) -> Result<(), DrillError> {
    let script = format!(
        "#!/bin/sh\necho \"$(date +%s%3N)|$1|$3\" >>\"${{0%/*}}/{CALLS_FILE}\"\nexec sleep {}\n",
        RUN_MS as f64 / 1000.0
    );
    let path = cluster.dir().join("page.sh");
    fs::write(&path, script)
        .and_then(|()| fs::set_permissions(&path, fs::Permissions::from_mode(0o700)))
        .and_then(|()| fs::write(cluster.dir().join(CALLS_FILE), ""))
        .map_err(DrillError::io("write the command for pages"))
}

/// For the test of on-call paging, returns all calls so far of the script that replicas run in place of paging a person
/// (the `oncall.command` setting), in the order in which they were recorded.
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
