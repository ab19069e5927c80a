//! Replicas on hosts of their own: a network namespace each, joined by a router that can lose packets from one to
//! another. Only inside the [`enclosure`](super::enclosure), which is the router and where the clients are.
//!
//! A cut is a routing rule at the router that drops packets in one direction, without an error to either end, like a broken
//! cable. Clients always reach every replica, except for one on a host of its own, the [guest](Network::guest), which can be
//! cut off like a replica.

use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::Command;
use std::thread;
use std::time::Duration;

use super::enclosure::succeed;
use super::{DrillError, Host, linux};

/// The first three bytes of all addresses. Replica `n` has `.n`, and the guest host the number after the last replica.
const PREFIX: [u8; 3] = [10, 77, 0];
/// The address of the router, where the clients also run.
pub(crate) const ROUTER_ADDRESS: Ipv4Addr = Ipv4Addr::new(PREFIX[0], PREFIX[1], PREFIX[2], 254);
/// Where iproute2 keeps the names of namespaces.
const NAMESPACES: &str = "/run/netns";

/// A virtual network with a host for each replica, whose links can be cut.
#[derive(Debug)]
pub struct Network {
    replicas: u16,
    cuts: Vec<(u16, u16)>,
}

impl Network {
    /// Creates the virtual hosts and links. The kernel removes them together with the enclosure.
    ///
    /// # Errors
    /// [`DrillError::Skip`] where iproute2 is missing or the kernel refuses.
    pub fn make(replicas: u16) -> Result<Self, DrillError> {
        lay_out(replicas).map_err(|why| DrillError::Skip(format!("cannot create a network ({why})")))?;
        Ok(Self { replicas, cuts: Vec::new() })
    }

    /// Returns the replicas' hosts, in the order of their ids.
    pub fn hosts(&self) -> Vec<Host> {
        (1..=self.replicas).map(host).collect()
    }

    /// Returns the id of the guest host: an extra host for a client that can be cut off.
    pub fn guest(&self) -> u16 {
        self.replicas + 1
    }

    /// Returns the [guest](Network::guest)'s host.
    pub fn guest_host(&self) -> Host {
        host(self.guest())
    }

    /// Connects from the [guest](Network::guest)'s host.
    pub fn connect_from_guest(&self, to: SocketAddr, timeout: Duration) -> Result<TcpStream, DrillError> {
        let place = format!("{NAMESPACES}/{}", name(self.guest()));
        // A separate thread enters the namespace, and ends. A socket stays in the namespace in which it was created.
        let connect = move || {
            linux::enter_network(&File::open(place)?)?;
            TcpStream::connect_timeout(&to, timeout)
        };
        let connecting = thread::spawn(connect).join().expect("nothing in it panics");
        connecting.map_err(DrillError::io("connect from a host of its own"))
    }

    /// Drops all further packets from any of `from` to any of `to`.
    ///
    /// # Errors
    /// [`DrillError::Skip`] when the kernel has no policy routing.
    pub fn cut(&mut self, from: &[u16], to: &[u16]) -> Result<(), DrillError> {
        for &source in from {
            for &target in to {
                rule("add", source, target)?;
                self.cuts.push((source, target));
            }
        }
        Ok(())
    }

    /// Drops all further packets from or to a TCP port between `one` host and the `others`. [`Network::heal`] does not undo that.
    ///
    /// # Errors
    /// [`DrillError::Skip`] when the kernel has no policy routing.
    pub fn cut_port(&mut self, one: u16, others: &[u16], port: u16) -> Result<(), DrillError> {
        let pairs = others.iter().flat_map(|other| [(one, *other), (*other, one)]);
        for ((from, to), end) in pairs.flat_map(|pair| [(pair, "sport"), (pair, "dport")]) {
            ip(&format!("rule add from {} to {} ipproto tcp {end} {port} blackhole", address(from), address(to)))
                .map_err(|why| DrillError::Skip(format!("cannot cut a link ({why})")))?;
        }
        Ok(())
    }

    /// Sends all packets from a replica's host to another one into a device of the router. The router forwards the packets
    /// that come out of that device.
    ///
    /// # Errors
    /// [`DrillError::Skip`] when the kernel has no policy routing.
    pub(crate) fn route_through(&self, device: &str) -> Result<(), DrillError> {
        divert(self.replicas, device).map_err(|why| DrillError::Skip(format!("cannot route through a relay ({why})")))
    }

    /// Restores all links that were cut, so that packets pass again.
    pub fn heal(&mut self) -> Result<(), DrillError> {
        self.cuts.drain(..).try_for_each(|(source, target)| rule("del", source, target))
    }
}

fn rule(verb: &str, from: u16, to: u16) -> Result<(), DrillError> {
    let from = address(from);
    let to = address(to);
    ip(&format!("rule {verb} from {from} to {to} blackhole"))
        .map_err(|why| DrillError::Skip(format!("cannot cut a link ({why})")))
}

fn lay_out(replicas: u16) -> Result<(), String> {
    // iproute2 keeps names of namespaces as files there. On a new mount they are invisible outside, and leave nothing.
    succeed(Command::new("mount").args(["-t", "tmpfs", "plainsong-drill", "/run"]))?;
    fs::write("/proc/sys/net/ipv4/ip_forward", "1").map_err(|error| format!("ip_forward: {error}"))?;
    ip("link set lo up")?;
    let router = ROUTER_ADDRESS;
    for id in 1..=replicas + 1 {
        let name = name(id);
        let address = address(id);
        for command in [
            format!("netns add {name}"),
            format!("link add to-{name} type veth peer name eth0 netns {name}"),
            format!("addr add {router}/32 dev to-{name}"),
            format!("link set to-{name} up"),
            format!("-n {name} link set lo up"),
            format!("-n {name} addr add {address}/32 dev eth0"),
            format!("-n {name} link set eth0 up"),
            format!("-n {name} route add {router} dev eth0"),
            format!("-n {name} route add default via {router} src {address}"),
            format!("route add {address} dev to-{name} src {router}"),
        ] {
            ip(&command)?;
        }
    }
    Ok(())
}

fn divert(replicas: u16, device: &str) -> Result<(), String> {
    // Packets come out of the device with the source address of a host, which a reverse path filter would reject.
    for scope in ["all", device] {
        let setting = format!("/proc/sys/net/ipv4/conf/{scope}/rp_filter");
        fs::write(&setting, "0").map_err(|error| format!("{setting}: {error}"))?;
    }
    ip(&format!("link set {device} up txqueuelen 5000"))?;
    ip(&format!("route add default dev {device} table 100"))?;
    // The guest is at no site, so its packets pass the device by.
    ip(&format!("route add throw {} table 100", address(replicas + 1)))?;
    for id in 1..=replicas {
        let name = name(id);
        let address = address(id);
        ip(&format!("rule add iif to-{name} table 100"))?;
        // CUBIC is the usual default. With BBR, loss would cost much less, and the figures would depend on the machine.
        ip(&format!("-n {name} route replace default via {ROUTER_ADDRESS} src {address} congctl cubic"))?;
    }
    Ok(())
}

fn ip(arguments: &str) -> Result<(), String> {
    succeed(Command::new("ip").args(arguments.split(' '))).map_err(|why| format!("{why}, at ip {arguments}"))
}

fn host(id: u16) -> Host {
    Host { address: address(id), enter: ["ip", "netns", "exec", &name(id)].map(str::to_owned).into() }
}

fn name(id: u16) -> String {
    format!("host{id}")
}

/// Returns the address of a host.
pub(crate) fn address(id: u16) -> Ipv4Addr {
    let last = u8::try_from(id).expect("a drill has few replicas");
    Ipv4Addr::new(PREFIX[0], PREFIX[1], PREFIX[2], last)
}
