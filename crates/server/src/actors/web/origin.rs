//! Where a monitor's request comes from, and when it came. [`crate::http::posts::arrival`] interprets what the kernel says.

use std::net::IpAddr;
use std::os::fd::RawFd;
use std::time::{Instant, SystemTime};

use chat::Millis;
use chat::pager::Arrival;
use plainsong_platform::tcp;
use plainsong_replica::session::Recoveries;

use crate::http::posts::arrival::{ArrivalClock, Prelude, Received};

/// Who has sent an HTTP request.
#[derive(Clone, Copy)]
pub(super) struct WebClient {
    /// The client's address, also behind a proxy.
    pub address: IpAddr,
    /// Whether the request may come from the internet, by [`crate::http::strangers`].
    pub is_from_outside: bool,
    /// What its recoveries mean if they have to be kept.
    pub recoveries: Recoveries,
}

/// The client and the connection of one request. It must not outlive that connection.
#[derive(Clone, Copy)]
pub(super) struct RequestOrigin {
    pub client: WebClient,
    socket: RawFd,
    received: Received,
}

impl RequestOrigin {
    /// Dates a request whose head has just been read.
    pub fn new(client: WebClient, socket: RawFd, prelude: Prelude, clock: &mut ArrivalClock) -> Self {
        let age = tcp::input(socket).unwrap_or_default().age;
        Self { client, socket, received: clock.receive(prelude, age, Instant::now()) }
    }

    /// Describes the arrival of a request that is about to be submitted.
    pub fn stamp(self, clock_off: i64) -> Arrival {
        let is_closed = tcp::input(self.socket).unwrap_or_default().is_closed;
        self.received.stamp(is_closed, Instant::now(), Millis::from_system_time(SystemTime::now()), clock_off)
    }
}
