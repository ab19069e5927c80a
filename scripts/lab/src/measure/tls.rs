//! What TLS to clients costs the replicas: their processor time a message, at `tls_port` and at `port`, looked at in turn, so that what
//! else the machine does touches both.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use drill::{Cluster, ClusterOptions, DrillError, Host};
use plainsong::config::provider;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use super::load::{Load, Shape, Wire};
use super::{binary, connections, proc};

#[derive(clap::Args)]
pub struct Args {
    /// Only the load with so many connections, 1000 or 10, which takes less than a minute.
    #[arg(long)]
    connections: Option<usize>,
    /// How many seconds each look lasts.
    #[arg(long, default_value_t = 4)]
    seconds: u64,
    /// How often each of the two is looked at.
    #[arg(long, default_value_t = 4)]
    rounds: u32,
    /// Bytes of a message's text.
    #[arg(long, default_value_t = 100)]
    text: usize,
}

const REPLICAS: u16 = 3;
/// Connections, and messages in flight on each: always a thousand in all.
const SHAPES: [(usize, usize); 2] = [(1000, 1), (10, 100)];
const WARM_UP: Duration = Duration::from_secs(1);

/// What was seen of one kind of connection.
#[derive(Default)]
struct Seen {
    cpu: Duration,
    acked: u64,
}

impl Seen {
    fn micros(&self) -> f64 {
        self.cpu.as_secs_f64() * 1e6 / self.acked as f64
    }
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let shapes: Vec<_> = SHAPES
        .into_iter()
        .filter(|(connections, _)| args.connections.is_none_or(|only| only == *connections))
        .collect();
    let (most, _) = shapes.first().context("there are loads with 1000 and with 10 connections")?;
    connections::within_limit(*most)?;
    println!("tls|{}", compare(args, &shapes)?.join("|"));
    Ok(())
}

/// The ratio of each load.
fn compare(args: &Args, shapes: &[(usize, usize)]) -> anyhow::Result<Vec<String>> {
    let made = rcgen::generate_simple_self_signed([Host::loopback(1)[0].address.to_string()])?;
    let options = ClusterOptions { replicas: REPLICAS, extra: "tls: { cert: cert.pem, key: key.pem }".to_owned() };
    let cluster = Cluster::start_on(&binary()?, &options, &Host::loopback(REPLICAS), |cluster| {
        let write = |name, pem| fs::write(cluster.dir().join(name), pem).map_err(DrillError::io("write a certificate"));
        write("cert.pem", made.cert.pem())?;
        write("key.pem", made.signing_key.serialize_pem())?;
        cluster.add_ports("tls_port")
    })?;
    let mut roots = RootCertStore::empty();
    roots.add(made.cert.der().clone())?;
    let config = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());

    let mut ratios = Vec::new();
    for &(connections, in_flight) in shapes {
        let shape = Shape { connections, in_flight, text_bytes: args.text, has_words: false };
        let (mut plain, mut secure) = (Seen::default(), Seen::default());
        for round in 0..args.rounds {
            for has_tls in [round % 2 == 0, round % 2 != 0] {
                let config = has_tls.then_some(&config);
                look(&cluster, shape, config, args, if has_tls { &mut secure } else { &mut plain })?;
            }
        }
        let ratio = secure.micros() / plain.micros();
        println!(
            "tls|connections={connections}|in_flight={in_flight}|plain_us={:.1}|tls_us={:.1}|ratio={ratio:.2}",
            plain.micros(),
            secure.micros()
        );
        ratios.push(format!("{connections}x{in_flight}={ratio:.2}"));
    }
    Ok(ratios)
}

/// Adds what the replicas do in a while under load.
fn look(
    cluster: &Cluster,
    shape: Shape,
    config: Option<&Arc<ClientConfig>>,
    args: &Args,
    seen: &mut Seen,
) -> anyhow::Result<()> {
    let address = |id| config.map_or(Some(cluster.address(id)), |_| cluster.port(id, "tls_port"));
    let addresses: Vec<SocketAddr> = cluster.ids().into_iter().filter_map(address).collect();
    let load = Load::start_over(&addresses, shape, |stream| match config {
        Some(config) => encrypt(config, stream),
        None => Ok(Box::new(stream)),
    })?;
    proc::pass(WARM_UP);
    let (cpu, acked) = (cpu(cluster)?, load.acked());
    proc::pass(Duration::from_secs(args.seconds));
    seen.acked += load.acked() - acked;
    seen.cpu += self::cpu(cluster)? - cpu;
    load.stop()?;
    Ok(())
}

fn encrypt(config: &Arc<ClientConfig>, stream: TcpStream) -> anyhow::Result<Box<dyn Wire>> {
    let name = ServerName::from(stream.peer_addr()?.ip());
    Ok(Box::new(StreamOwned::new(ClientConnection::new(Arc::clone(config), name)?, stream)))
}

/// The processor time of all replicas.
fn cpu(cluster: &Cluster) -> anyhow::Result<Duration> {
    cluster.ids().into_iter().map(|id| proc::cpu(cluster, id)).sum()
}
