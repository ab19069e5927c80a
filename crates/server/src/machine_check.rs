//! Checks, before a replica starts, what the kernel and the limits of this machine allow.

use plainsong_platform::tcp::{self, Support};
use socket2::{Domain, Socket, Type};

use crate::actors::clients::client_listener::prepare;
use crate::config::Config;
use crate::descriptors;
use crate::server::ServerError;

/// Returns a warning for each guarantee that a replica of `config` cannot keep here. Fails if it could not serve at all.
pub fn check(config: &Config) -> Result<Vec<String>, ServerError> {
    let too_few_files = descriptors::check_limit(config).map_err(ServerError::Config)?;
    if let Ok(socket) = Socket::new(Domain::IPV4, Type::STREAM, None) {
        let what = "this kernel refuses TCP_NODELAY or keepalive probes, which every connection needs";
        prepare(&socket).map_err(|source| ServerError::System { what, source })?;
    }
    Ok(kernel_warnings(tcp::support()).chain(too_few_files).collect())
}

fn kernel_warnings(support: Support) -> impl Iterator<Item = String> {
    let calls = [
        (
            support.input_age,
            "tell how long a request has waited, so after a stall, an old recovery can resolve an alert that fires",
        ),
        (
            support.unacknowledged,
            "tell what a client has received, so a message counts as delivered once it is sent, and is not pushed again if the \
             connection then breaks",
        ),
        (support.limit_unsent, "limit unsent output, so a slow reader can cost megabytes of its memory"),
        (support.give_up_after, "time out a connection, so an HTTP client that stops reading stays connected"),
    ];
    let missing = calls.into_iter().filter(|(works, _)| !works);
    missing.map(|(_, harm)| format!("this kernel cannot {harm}; for real use, host the replicas on a Linux kernel"))
}
