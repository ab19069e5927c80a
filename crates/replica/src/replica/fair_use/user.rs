//! The unit by which a replica shares its time: an address, or an account.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use chat::AccountId;

/// The unit by which clients of unknown identity are counted: an IPv4 address, or the /64 network that one IPv6 subscriber has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ClientAddress(IpAddr);

impl ClientAddress {
    /// The loopback address, for clients on this machine.
    pub const LOCAL: Self = Self(IpAddr::V4(Ipv4Addr::LOCALHOST));
}

impl From<IpAddr> for ClientAddress {
    fn from(address: IpAddr) -> Self {
        Self(match address.to_canonical() {
            IpAddr::V6(v6) => IpAddr::V6(Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64)),
            v4 @ IpAddr::V4(_) => v4,
        })
    }
}

/// The unit among which a replica shares its time fairly. A connection belongs to its address before login, and to its account at that
/// address after it. All connections of one account have one share. While several addresses send requests, all accounts of an address
/// together have one share: a client can create a thousand accounts, but it does not have a thousand addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum User {
    /// The replica's own work, such as delivery receipts and retention.
    Replica,
    /// The replica's queries for Web Push, which any user's messages can cause. They have their own share, so that they do not delay the
    /// replica's other work.
    Pushes,
    /// The pager's queries and entries, which any user's incidents can cause. They have their own share, so that pushes and receipts do not
    /// delay pages.
    Pages,
    /// The records of an operator's import. They have their own share, so that they delay neither clients nor the replica's own work.
    Import,
    /// All connections from one address that are not logged in.
    Address(ClientAddress),
    /// An account, together with the address from which it is logged in.
    Account(AccountId, ClientAddress),
}

impl User {
    /// Returns the user that a connection of this user becomes when it logs in to `account`.
    #[must_use]
    pub fn logged_in(self, account: AccountId) -> Self {
        match self {
            Self::Replica | Self::Pushes | Self::Pages | Self::Import => self,
            Self::Address(address) | Self::Account(_, address) => Self::Account(account, address),
        }
    }

    /// Returns the address whose share this user is part of, or `None` for the replica's own work.
    pub fn address(self) -> Option<ClientAddress> {
        match self {
            Self::Replica | Self::Pushes | Self::Pages | Self::Import => None,
            Self::Address(address) | Self::Account(_, address) => Some(address),
        }
    }
}

impl From<IpAddr> for User {
    fn from(address: IpAddr) -> Self {
        Self::Address(address.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> ClientAddress {
        text.parse::<IpAddr>().expect("an address").into()
    }

    #[test]
    fn an_ipv6_subnet_counts_as_one_address_and_mapped_ipv4_as_ipv4() {
        assert_eq!(address("2001:db8::1"), address("2001:db8::ffff:1"));
        assert_ne!(address("2001:db8::1"), address("2001:db8:0:1::1"));
        assert_eq!(address("::ffff:10.0.0.1"), address("10.0.0.1"));
    }
}
