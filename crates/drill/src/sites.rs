//! Three distant *sites* (simulated data centres) on one machine: the hosts of a [`Network`], with delay, thin lines and loss between them,
//! and with host names. Only inside the [`enclosure`](super::enclosure), so no packet can leave the machine.
//!
//! The drill itself reaches every host without delay, like a client on that host. Programs that run on a host reach the other
//! sites through the relay.

mod dns;
mod relay;
mod wan;

use std::fs;
use std::sync::{Arc, Mutex, MutexGuard};

use self::dns::Nameserver;
pub use self::dns::{COMMON_NAME, Dns, host_name};
use self::wan::Wan;
pub use self::wan::{RoundTrips, SITES};
use super::network::{Network, address};
use super::{Cluster, DrillError};

/// The web port of each replica.
pub const WEB_PORT: u16 = 8001;

/// A simulated wide-area network between three sites with one replica each, and their nameserver.
#[derive(Debug)]
pub struct Sites {
    wan: Arc<Mutex<Wan>>,
    nameserver: Nameserver,
}

impl Sites {
    /// Routes the packets between the hosts of `network` through a simulated wide-area network with these round-trip times. `seed`
    /// determines the random jitter and loss.
    ///
    /// # Errors
    /// [`DrillError::Skip`] if the machine has no TUN devices or no policy routing.
    pub fn create(network: &Network, round_trips: RoundTrips, seed: u64) -> Result<Self, DrillError> {
        let wan = Arc::new(Mutex::new(Wan::new(round_trips, seed)));
        relay::start(&wan).map_err(|error| DrillError::Skip(format!("cannot create a TUN device ({error})")))?;
        network.route_through(relay::DEVICE)?;
        Ok(Self { wan, nameserver: Nameserver::start()? })
    }

    /// Gives the replicas host names and web ports in the config. Call it before they start.
    pub fn configure(cluster: &Cluster) -> Result<(), DrillError> {
        let mut text = fs::read_to_string(cluster.config()).map_err(DrillError::io("read config.yaml"))?;
        for site in SITES {
            let named = format!("host: {}, bind: 0.0.0.0, web_port: {WEB_PORT},", host_name(site));
            text = text.replace(&format!("host: {},", address(site)), &named);
        }
        fs::write(cluster.config(), text).map_err(DrillError::io("write config.yaml"))
    }

    /// Returns the round-trip times between the sites.
    pub fn round_trips(&self) -> RoundTrips {
        self.wan().round_trips
    }

    /// Changes the round-trip times between the sites.
    pub fn set_round_trips(&self, round_trips: RoundTrips) {
        self.wan().round_trips = round_trips;
    }

    /// Drops this share of the packets on every link, from 0 to 1. This also restores all links that were cut.
    pub fn set_loss(&self, share: f64) {
        for from in SITES {
            for to in SITES {
                self.wan().set_loss(from, to, share);
            }
        }
    }

    /// Drops all packets between a site and these others, in both directions.
    pub fn cut(&self, site: u16, others: &[u16]) {
        let mut wan = self.wan();
        for &other in others {
            wan.set_loss(site, other, 1.0);
            wan.set_loss(other, site, 1.0);
        }
    }

    /// Returns how many bytes a site was sent by the others, including headers and retransmissions.
    pub fn bytes_to(&self, site: u16) -> u64 {
        self.wan().bytes_to(site)
    }

    /// Changes how DNS behaves for all simulated hosts.
    pub fn set_dns(&self, dns: Dns) -> Result<(), DrillError> {
        self.nameserver.set(dns)
    }

    /// Makes the address of this site the first of [`COMMON_NAME`].
    pub fn list_first(&self, site: u16) {
        self.nameserver.list_first(site);
    }

    fn wan(&self) -> MutexGuard<'_, Wan> {
        self.wan.lock().expect("no holder panics")
    }
}
