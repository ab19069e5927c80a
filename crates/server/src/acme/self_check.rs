//! Asks for a challenge as the certificate authority would. That costs nothing, whereas a failed validation counts against a rate limit.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use crate::config::is_behind_nat;
use crate::http::challenge::CHALLENGE_PATH;
use crate::outbound::{self, with_causes};

/// The time limit for a DNS lookup, and for a request.
const STEP_MAX: Duration = Duration::from_secs(5);
/// The port at which authorities validate. A router may forward it to another `http_port`.
const PUBLIC_PORT: u16 = 80;
/// The number of addresses of one name that are asked.
const ADDRESSES_MAX: usize = 32;
const TOKEN: &str = "self-check";

/// Checks that every address of every name answers challenges for the account with this thumbprint. The error names the first that fails.
/// `own_host` is the name of this replica's host.
pub(super) async fn check_names(
    names: &[String],
    own_host: &str,
    http_port: u16,
    thumbprint: &str,
) -> Result<(), String> {
    let own = look_up(own_host).await.unwrap_or_default();
    let check_address = async |ip: IpAddr, name: &str| {
        let Err(why) = ask_challenge((ip, http_port).into(), name, thumbprint).await else { return Ok(()) };
        if http_port != PUBLIC_PORT && ask_challenge((ip, PUBLIC_PORT).into(), name, thumbprint).await.is_ok() {
            return Ok(());
        }
        // Many NATs do not lead a host back to itself, so this says nothing about what the authority can reach.
        if matches!(why, ChallengeFailure::NoConnection(_) | ChallengeFailure::Silent)
            && own.contains(&ip)
            && is_behind_nat(ip)
        {
            return Ok(());
        }
        Err(format!("{name} leads to {ip}, where port {http_port} {why}"))
    };
    let check_name = async |name: &String| {
        let found = look_up(name).await.ok_or_else(|| format!("{name} has no address in DNS"))?;
        join_all(found.into_iter().map(|ip| check_address(ip, name))).await.into_iter().collect()
    };
    join_all(names.iter().map(check_name)).await.into_iter().collect()
}

async fn look_up(name: &str) -> Option<Vec<IpAddr>> {
    let found = timeout(STEP_MAX, lookup_host((name, 0))).await.ok()?.ok()?;
    Some(found.take(ADDRESSES_MAX).map(|address| address.ip()).collect())
}

/// Why a port has failed a challenge. Its text completes a sentence that begins with the port.
#[derive(Debug, thiserror::Error)]
pub enum ChallengeFailure {
    /// The connection has failed.
    #[error("does not answer ({0})")]
    NoConnection(io::Error),
    /// The time limit has passed.
    #[error("does not answer")]
    Silent,
    /// Something else listens there.
    #[error("does not speak HTTP ({0})")]
    NotHttp(String),
    /// A replica of another ACME account answers.
    #[error("answers with another account key: give all hosts the same `acme.account_key`")]
    OtherKey,
    /// Another HTTP server answers.
    #[error("answers {0} to a challenge: it is not a replica with `acme`")]
    NotReplica(hyper::StatusCode),
}

/// Checks that the HTTP server at `address` answers an ACME challenge for `name` with this account thumbprint.
pub async fn ask_challenge(address: SocketAddr, name: &str, thumbprint: &str) -> Result<(), ChallengeFailure> {
    let asking = async {
        let stream = match TcpStream::connect(address).await {
            Ok(stream) => stream,
            // This host has no IPv6, which says nothing about what the authority can reach.
            Err(error) if address.is_ipv6() && error.kind() == ErrorKind::NetworkUnreachable => return Ok(()),
            Err(error) => return Err(ChallengeFailure::NoConnection(error)),
        };
        let response = outbound::get(stream, name, &format!("{CHALLENGE_PATH}{TOKEN}")).await;
        let response = response.map_err(|error| ChallengeFailure::NotHttp(with_causes(&*error)))?;
        match response.body().strip_prefix(format!("{TOKEN}.").as_bytes()) {
            Some(answered) if answered == thumbprint.as_bytes() => Ok(()),
            Some(_) => Err(ChallengeFailure::OtherKey),
            None => Err(ChallengeFailure::NotReplica(response.status())),
        }
    };
    timeout(STEP_MAX, asking).await.unwrap_or(Err(ChallengeFailure::Silent))
}
