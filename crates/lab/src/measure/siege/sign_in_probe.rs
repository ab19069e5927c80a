//! A slow provider for the company login, and the honest people who sign in through it during an attack.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use base64ct::{Base64UrlUnpadded, Encoding as _};
use chat::Hex;
use drill::{Cluster, LineClient};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::verdict::Figures;

/// How many people sign in during an attack, all from one address.
pub const SIGN_INS: u32 = 40;
/// How long the provider takes for any code.
const PROVIDER_DELAY: Duration = Duration::from_secs(2);
/// The time limit for each answer, which is the web client's.
const ANSWER_WAIT: Duration = Duration::from_secs(20);
/// The only code that the provider accepts, and its verifier.
const HONEST: &str = "honest";
const HEADERS_MAX: usize = 50;

/// Starts the provider, which serves until the process ends. Writes its certificate to `ca`, and returns its address.
pub fn start_provider(ca: &Path) -> anyhow::Result<SocketAddr> {
    let pair = rcgen::generate_simple_self_signed([Ipv4Addr::LOCALHOST.to_string()])?;
    std::fs::write(ca, pair.cert.pem())?;
    let key = PrivatePkcs8KeyDer::from(pair.signing_key.serialize_der());
    let tls = ServerConfig::builder_with_provider(plainsong_server::config::provider())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![pair.cert.der().clone()], key.into())?;
    let (tls, listener) = (Arc::new(tls), TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?);
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let tls = Arc::clone(&tls);
            // A request that fails shows as a failed sign-in.
            thread::spawn(move || answer(stream, tls).ok());
        }
    });
    Ok(address)
}

fn answer(stream: TcpStream, tls: Arc<ServerConfig>) -> anyhow::Result<()> {
    let issuer = format!("https://{}", stream.local_addr()?);
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    let mut stream = BufReader::new(StreamOwned::new(ServerConnection::new(tls)?, stream));
    let headers = stream.by_ref().lines().take(HEADERS_MAX).map_while(Result::ok).take_while(|line| !line.is_empty());
    let length = headers.fold(0, |length, line| {
        line.to_lowercase().strip_prefix("content-length: ").and_then(|digits| digits.parse().ok()).unwrap_or(length)
    });
    let mut form = String::new();
    stream.by_ref().take(length).read_to_string(&mut form)?;
    if !form.is_empty() {
        drill::pass(PROVIDER_DELAY);
    }
    let (status, body) = if form.is_empty() {
        (200, json!({ "issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer }))
    } else if form.contains(&format!("&code={HONEST}&")) {
        let nonce = Hex(&Sha256::digest(format!("plainsong nonce|{HONEST}"))).to_string();
        let claims = json!({ "iss": issuer, "aud": "x", "exp": u32::MAX, "nonce": nonce, "sub": HONEST });
        (200, json!({ "id_token": format!("h.{}.s", Base64UrlUnpadded::encode_string(claims.to_string().as_bytes())) }))
    } else {
        (400, json!({ "error": "invalid_grant" }))
    };
    let body = body.to_string();
    let response = format!("HTTP/1.1 {status} \r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    Ok(stream.get_mut().write_all(response.as_bytes())?)
}

/// Counts how many of [`SIGN_INS`] succeed at the first try, spread over the time.
pub fn measure(cluster: &Cluster, leader: u16, time: Duration) -> Figures {
    let address = cluster.address(leader);
    let uri = &format!("http://{}/", cluster.port(leader, "web_port").expect("each replica has a web port"));
    let sign_in = |n: u32| -> anyhow::Result<Duration> {
        drill::pass(time * n / SIGN_INS);
        let since = Instant::now();
        for line in [format!("company|start|{uri}"), format!("company|identify|{uri}|{HONEST}|{HONEST}")] {
            LineClient::connect(address, ANSWER_WAIT)?.request_ok(&line)?;
        }
        Ok(since.elapsed())
    };
    let times: Vec<Duration> = thread::scope(|scope| {
        let people = Vec::from_iter((0..SIGN_INS).map(|n| scope.spawn(move || sign_in(n))));
        let results = people.into_iter().map(|person| person.join().expect("a sign-in does not panic"));
        results.filter_map(|result| result.inspect_err(|error| eprintln!("a sign-in: {error:#}")).ok()).collect()
    });
    let longest = times.iter().max().copied().unwrap_or_default();
    vec![("sign_ins", times.len() as f64), ("sign_in_max_ms", longest.as_secs_f64() * 1000.0)]
}
