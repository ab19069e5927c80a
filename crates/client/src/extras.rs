//! Settings for a client that passes the chat on to another program, as a gateway or a bridge does.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use super::wire::Connection;

/// Additional settings for gateways and bridges, passed to [`Client::open_with`](super::Client::open_with). All are off by default.
#[derive(Default)]
pub struct ClientExtras {
    pub(crate) proxy_line: Option<String>,
    pub(crate) connection: Option<Box<dyn Connection>>,
    pub(crate) keeps_known: bool,
    pub(crate) keeps_incident_events: bool,
    pub(crate) gives_up_on_upgrades: bool,
    pub(crate) gives_up_on_late_changes: bool,
    pub(crate) returns_delayed_answers: bool,
    pub(crate) fetches_on_demand: bool,
    pub(crate) is_bounded: bool,
    pub(crate) label: Option<String>,
}

impl ClientExtras {
    /// Makes the client tell the server that it acts for a user at the address `from`, who has connected to a gateway at `to`. Each
    /// connection begins with a PROXY protocol header, so limits and wrong passwords count for that user's address. A replica that does not
    /// list this machine in `web.proxies` still serves the client, after a `PROXY_REFUSED` warning.
    #[must_use]
    pub fn on_behalf_of(mut self, from: SocketAddr, to: SocketAddr) -> Self {
        let long = |ip| if let IpAddr::V4(short) = ip { short.to_ipv6_mapped().into() } else { ip };
        let (family, source, destination) = match (from.ip().to_canonical(), to.ip().to_canonical()) {
            (source, destination) if source.is_ipv4() && destination.is_ipv4() => ("TCP4", source, destination),
            (source, destination) => ("TCP6", long(source), long(destination)),
        };
        self.proxy_line = Some(format!("PROXY {family} {source} {destination} {} {}\r\n", from.port(), to.port()));
        self
    }

    /// Makes the client use only this connection. The client ends when the connection does.
    #[must_use]
    pub fn over(mut self, connection: Box<dyn Connection>) -> Self {
        self.connection = Some(connection);
        self
    }

    /// Lets the program tell the metadata of old messages, such as edits and reactions, from live changes. The metadata of the messages
    /// that a `history`, `pins` or `find` returns is then part of the reply, in [`Reply::known`](super::Reply::known). It is not reported
    /// as a live [`Event::Happened`](super::Event::Happened), and neither are old reactions and pins of messages that the client fetches by
    /// itself. This also turns on [`ClientExtras::incident_events_with_replies`], which does the same for the events of incidents.
    #[must_use]
    pub fn known_with_replies(mut self) -> Self {
        self.keeps_known = true;
        self.incident_events_with_replies()
    }

    /// Keeps an old page from being reported like a new one. The past events of the incidents that a `history` or `find` returns are then
    /// part of the reply, in [`Reply::known`](super::Reply::known). For an incident that was triggered while the client was disconnected,
    /// it reports only the first event, the newest `page_result`, and the newest other event. With [`ClientExtras::bounded_in_bytes`],
    /// replies also have only those.
    #[must_use]
    pub fn incident_events_with_replies(mut self) -> Self {
        self.keeps_incident_events = true;
        self
    }

    /// Makes the client give up on a request that the cluster cannot serve until all replicas run a newer release, because such a request
    /// holds up all later ones. Use it for interactive clients. The request ends at once, with its `retry` line as its reply.
    #[must_use]
    pub fn giving_up_on_upgrades(mut self) -> Self {
        self.gives_up_on_upgrades = true;
        self
    }

    /// Makes the client give up on a change that has waited too long for a replica: a minute if it deletes or opens a room, removes a
    /// member or edits a message, a day for a message, and 15 minutes for a page and most others. Use it for interactive clients. Once a
    /// replica serves again, the request ends with a `retry` line, which is `UNKNOWN` if it may have taken effect.
    #[must_use]
    pub fn giving_up_on_late_changes(mut self) -> Self {
        self.gives_up_on_late_changes = true;
        self
    }

    /// Makes the client hand back an `acknowledge` or a `resolve` that has had to wait, through a lost connection or a `retry`, because its
    /// incidents may have got worse meanwhile. Once a replica serves again, the request ends with a `retry` line, and
    /// [`Reply::key`](super::Reply::key) has the key under which the program can repeat it.
    #[must_use]
    pub fn returning_delayed_answers(mut self) -> Self {
        self.returns_delayed_answers = true;
        self
    }

    /// Makes the client fetch the messages that were undelivered at the login only when
    /// [`Client::fetch_undelivered`](super::Client::fetch_undelivered) is called. A reconnect does not fetch them
    /// either.
    #[must_use]
    pub fn fetching_on_demand(mut self) -> Self {
        self.fetches_on_demand = true;
        self
    }

    /// Limits the memory of the client's queues, for a program with thousands of clients. The queue of events for the program holds at most
    /// 6 KiB plus one event, and the client fetches missed messages in pages of about 24 KiB. [`Event::Chats`](super::Event::Chats) is not
    /// reported after a login. To limit the size of replies, too, use [`Client::submit_truncated`](super::Client::submit_truncated).
    #[must_use]
    pub fn bounded_in_bytes(mut self) -> Self {
        self.is_bounded = true;
        self
    }

    /// Gives the tickets that the client creates for itself a label, by which the account's owner recognises them in the list of devices.
    /// Forbidden characters become spaces, and a long label is cut.
    #[must_use]
    pub fn labelled(mut self, label: &str) -> Self {
        self.label = chat::DisplayName::from_foreign(label).map(|label| label.to_string());
        self
    }
}

impl fmt::Debug for ClientExtras {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientExtras").field("proxy_line", &self.proxy_line).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_addresses_of_a_proxy_line_have_one_family() {
        for (from, to, line) in [
            ("192.0.2.7:4000", "10.0.0.1:6667", "PROXY TCP4 192.0.2.7 10.0.0.1 4000 6667\r\n"),
            ("[::ffff:192.0.2.7]:4000", "[::ffff:10.0.0.1]:6667", "PROXY TCP4 192.0.2.7 10.0.0.1 4000 6667\r\n"),
            ("[2001:db8::7]:4000", "10.0.0.1:6667", "PROXY TCP6 2001:db8::7 ::ffff:10.0.0.1 4000 6667\r\n"),
        ] {
            let [from, to] = [from, to].map(|address| address.parse().expect("an address"));
            assert_eq!(ClientExtras::default().on_behalf_of(from, to).proxy_line.as_deref(), Some(line));
        }
    }
}
