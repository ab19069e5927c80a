//! A nameserver that knows the names of the sites, and the `/etc/resolv.conf` that points to it.

use std::fs;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, UdpSocket};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::thread;
use std::time::Duration;

use super::wan::SITES;
use crate::DrillError;
use crate::enclosure::need;
use crate::network::{ROUTER_ADDRESS, address};

/// The DNS name that leads to all sites. It and the names of the hosts are those of docs/hosting/install.md.
pub const COMMON_NAME: &str = "chat.example";
const RESOLV_CONF: &str = "/etc/resolv.conf";
/// The file that is mounted over [`RESOLV_CONF`]. The enclosure has a `/run` of its own.
const OWN_RESOLV_CONF: &str = "/run/resolv.conf";
/// No host of the network has this number, so the relay drops all packets to its address.
const DEAD_HOST: u16 = 200;
const HEADER_BYTES: usize = 12;
const QUERY_BYTES_MAX: usize = 512;
/// An idle nameserver checks this often whether it is still needed.
const IDLE_WAIT: Duration = Duration::from_millis(100);

/// How DNS behaves for the simulated hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dns {
    /// The only nameserver answers.
    Working,
    /// The first of two nameservers does not answer.
    FirstServerDead,
    /// The only nameserver does not answer.
    Silent,
}

/// Returns the DNS name of the host at a site.
pub fn host_name(site: u16) -> String {
    format!("host{site}.{COMMON_NAME}")
}

/// A DNS server for the names of the simulated hosts. Dropping it ends the thread that answers queries.
#[derive(Debug)]
pub struct Nameserver {
    /// The site whose address comes first for [`COMMON_NAME`].
    first_site: Arc<AtomicU16>,
}

impl Nameserver {
    /// Starts the nameserver on the virtual network's router, and makes it the resolver of all processes in the enclosure.
    ///
    /// # Errors
    /// [`DrillError::Skip`] if `/etc/resolv.conf` cannot be replaced.
    pub fn start() -> Result<Self, DrillError> {
        let socket = UdpSocket::bind((ROUTER_ADDRESS, 53)).map_err(DrillError::io("start the nameserver"))?;
        socket.set_read_timeout(Some(IDLE_WAIT)).map_err(DrillError::io("set the read timeout"))?;
        let first_site = Arc::new(AtomicU16::new(SITES[0]));
        let weak = Arc::downgrade(&first_site);
        thread::spawn(move || {
            while let Some(first_site) = weak.upgrade() {
                if let Err(error) = serve_one(&socket, &first_site) {
                    return eprintln!("plainsong: the nameserver of the sites failed: {error}");
                }
            }
        });
        let nameserver = Self { first_site };
        nameserver.set(Dns::Working)?;
        restore_link_target().map_err(DrillError::io("create the target of /etc/resolv.conf"))?;
        need("replace /etc/resolv.conf", Command::new("mount").args(["--bind", OWN_RESOLV_CONF, RESOLV_CONF]))?;
        Ok(nameserver)
    }

    /// Makes the address of this site the first of [`COMMON_NAME`].
    pub fn list_first(&self, site: u16) {
        self.first_site.store(site, Ordering::Relaxed);
    }

    /// Changes how name resolution works. Running processes notice it at their next lookup.
    pub fn set(&self, dns: Dns) -> Result<(), DrillError> {
        let servers: &[Ipv4Addr] = match dns {
            Dns::Working => &[ROUTER_ADDRESS],
            Dns::FirstServerDead => &[address(DEAD_HOST), ROUTER_ADDRESS],
            Dns::Silent => &[address(DEAD_HOST)],
        };
        let text: String = servers.iter().map(|server| format!("nameserver {server}\n")).collect();
        fs::write(OWN_RESOLV_CONF, text).map_err(DrillError::io("write resolv.conf"))
    }
}

/// With systemd-resolved, `/etc/resolv.conf` links into `/run`, which is empty in the enclosure. A mount needs the target.
fn restore_link_target() -> io::Result<()> {
    let Ok(link) = fs::read_link(RESOLV_CONF) else {
        return Ok(());
    };
    let Some(below_run) = ["/run", "../run"].iter().find_map(|run| link.strip_prefix(run).ok()) else {
        return Ok(());
    };
    let target = Path::new("/run").join(below_run);
    fs::create_dir_all(target.parent().unwrap_or(&target))?;
    fs::File::options().create(true).append(true).open(target).map(drop)
}

fn serve_one(socket: &UdpSocket, first_site: &AtomicU16) -> io::Result<()> {
    let mut query = [0; QUERY_BYTES_MAX];
    match socket.recv_from(&mut query) {
        Ok((length, client)) => match answer(&query[..length], first_site.load(Ordering::Relaxed)) {
            Some(response) => socket.send_to(&response, client).map(drop),
            None => Ok(()),
        },
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Builds the response to a query (RFC 1035, section 4.1). Returns `None` if the query is malformed.
fn answer(query: &[u8], first_site: u16) -> Option<Vec<u8>> {
    const TYPE_A: [u8; 2] = [0, 1];
    const NAME_ERROR: u8 = 3;
    let mut labels = Vec::new();
    let mut offset = HEADER_BYTES;
    while let length @ 1.. = usize::from(*query.get(offset)?) {
        labels.push(str::from_utf8(query.get(offset + 1..=offset + length)?).ok()?);
        offset += 1 + length;
    }
    // The empty label is followed by the type and the class.
    let question = query.get(HEADER_BYTES..offset + 5)?;
    let name = labels.join(".").to_ascii_lowercase();
    let mut sites = Vec::from_iter(SITES.into_iter().filter(|&site| name == COMMON_NAME || name == host_name(site)));
    sites.sort_by_key(|&site| site != first_site);
    let code = if sites.is_empty() { NAME_ERROR } else { 0 };
    if query[offset + 1..offset + 3] != TYPE_A {
        sites.clear();
    }
    let mut response = vec![query[0], query[1], 0x81, 0x80 | code, 0, 1, 0, sites.len() as u8, 0, 0, 0, 0];
    response.extend(question);
    for address in sites.into_iter().map(address) {
        // A pointer to the name in the question, type A, class IN, a lifetime of 30 s, and the length of the address.
        response.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4]);
        response.extend(address.octets());
    }
    Some(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(label: &str, record_type: u8) -> Vec<u8> {
        let name = format!("\x05{label}\x04chat\x07example\0");
        [&[7, 9, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0], name.as_bytes(), &[0, record_type, 0, 1]].concat()
    }

    #[test]
    fn a_site_has_only_an_ipv4_address_and_other_names_do_not_exist() {
        let found = answer(&query("host2", 1), 1).expect("well-formed");
        assert_eq!(found[..8], [7, 9, 0x81, 0x80, 0, 1, 0, 1]);
        assert!(found.ends_with(&address(2).octets()));
        assert_eq!(answer(&query("host2", 28), 1).expect("well-formed")[3..8], [0x80, 0, 1, 0, 0]);
        assert_eq!(answer(&query("host9", 1), 1).expect("well-formed")[3..8], [0x83, 0, 1, 0, 0]);
    }

    #[test]
    fn the_common_name_has_all_addresses_and_begins_with_the_chosen_one() {
        let mut query = query("host1", 1);
        query.drain(HEADER_BYTES..HEADER_BYTES + 6);
        let found = answer(&query, 3).expect("well-formed");
        assert_eq!(found[7], 3);
        assert_eq!(Vec::from_iter(found[query.len()..].chunks(16).map(|record| record[15])), [3, 1, 2]);
    }

    #[test]
    fn a_truncated_query_gets_no_answer() {
        let whole = query("host1", 1);
        assert!((0..whole.len()).all(|length| answer(&whole[..length], 1).is_none()));
    }
}
