//! The model of login tickets: which account had which ticket and when, and which tickets have a Web Push subscription.

use sha2::{Digest, Sha256};

use super::timeline::Timeline;

const NEVER: u64 = u64::MAX;
/// The maximum number of valid tickets per account.
const TICKETS_MAX: usize = 20;

#[derive(Debug)]
struct Ticket {
    account: u64,
    /// The ticket's hash, as the log prints it.
    hash: String,
    from: u64,
    to: u64,
    /// Whether a request for this one ticket has revoked it, and if so, whether that was a sign-out with the password.
    revoked_by_sign_out: Option<bool>,
    /// The id at which the connections that had outlived it were first signed out.
    lingered_until: Option<u64>,
    /// The id and the device of its subscription.
    subscription: Option<(u64, String)>,
}

/// All tickets that were ever issued.
#[derive(Debug, Default)]
pub struct Tickets {
    all: Vec<Ticket>,
    /// The accounts that have lost a subscription since the last [`Tickets::take_unsubscribed`].
    unsubscribed: Vec<u64>,
    /// The account and the id of each subscription.
    subscriptions: Timeline<Vec<(u64, u64)>>,
}

impl Tickets {
    /// Applies a ticket command (`22` in the log), which issues or revokes a ticket. Returns whether it has revoked the account's last
    /// ticket, or evicted one. `by_password` says that the command has the fingerprint of a password.
    pub fn change(&mut self, index: u64, account: u64, args: &str, by_password: bool) -> bool {
        let count = self.valid(account).count();
        if let Some(hash) = args.strip_prefix("end|") {
            let is_last = count == 1 && self.is_valid(account, hash);
            self.end(index, |ticket| ticket.account == account && ticket.hash == hash);
            for ticket in self.all.iter_mut().filter(|ticket| ticket.to == index) {
                ticket.revoked_by_sign_out = Some(by_password);
            }
            return is_last;
        }
        let oldest = self.valid(account).min_by_key(|ticket| ticket.subscription.is_some());
        let evicted = oldest.filter(|_| count >= TICKETS_MAX).map(|ticket| ticket.from);
        self.end(index, |ticket| Some(ticket.from) == evicted);
        self.all.push(Ticket {
            account,
            hash: args.to_owned(),
            from: index,
            to: NEVER,
            revoked_by_sign_out: None,
            lingered_until: None,
            subscription: None,
        });
        evicted.is_some()
    }

    fn valid(&self, account: u64) -> impl Iterator<Item = &Ticket> {
        self.all.iter().filter(move |ticket| (ticket.account, ticket.to) == (account, NEVER))
    }

    /// Subscribes a ticket, and takes the device from any other.
    pub fn subscribe(&mut self, index: u64, hash: &str, device: &str) {
        for ticket in &mut self.all {
            let has_device = ticket.subscription.as_ref().is_some_and(|(_, known)| known == device);
            if ticket.hash == hash && !has_device {
                ticket.subscription = Some((index, device.to_owned()));
            } else if ticket.hash != hash && has_device {
                ticket.subscription = None;
                self.unsubscribed.push(ticket.account);
            }
        }
    }

    pub fn record_subscriptions(&mut self, index: u64) {
        let all = Vec::from_iter(self.all.iter().filter_map(|one| Some((one.account, one.subscription.as_ref()?.0))));
        if all != self.subscriptions.now() {
            *self.subscriptions.change(index) = all;
        }
    }

    pub fn subscriptions_at(&self, account: u64, at: u64) -> Vec<u64> {
        self.subscriptions.at(at).into_iter().filter(|(of, _)| *of == account).map(|(_, id)| id).collect()
    }

    /// Returns the ids of the tickets that an account had at some id, the oldest first.
    pub fn ids_at(&self, account: u64, at: u64) -> Vec<u64> {
        let valid =
            self.all.iter().filter(|ticket| ticket.account == account && (ticket.from..ticket.to).contains(&at));
        valid.map(|ticket| ticket.from).collect()
    }

    /// Returns the id at which a request has revoked this one ticket, and whether it was a sign-out.
    pub fn revocation_of(&self, hash: &str) -> Option<(u64, bool)> {
        let ticket = self.all.iter().find(|ticket| ticket.hash == hash)?;
        let revocation = ticket.revoked_by_sign_out.map(|is_sign_out| (ticket.to, is_sign_out));
        revocation.or(ticket.lingered_until.map(|id| (id, false)))
    }

    /// Returns the ids of the tickets that an account has lost, the oldest first.
    pub fn former_ids(&self, account: u64) -> Vec<u64> {
        self.all
            .iter()
            .filter(|ticket| ticket.account == account && ticket.to != NEVER)
            .map(|ticket| ticket.from)
            .collect()
    }

    pub fn sign_out_lingering(&mut self, index: u64, id: u64) {
        let ticket = self.all.iter_mut().find(|ticket| ticket.from == id && ticket.to != NEVER);
        ticket.expect("only a ticket that is gone has lingering connections").lingered_until.get_or_insert(index);
    }

    pub fn had_any(&self, account: u64, at: u64) -> bool {
        self.all.iter().any(|ticket| ticket.account == account && (ticket.from..ticket.to).contains(&at))
    }

    pub fn remove_subscription(&mut self, id: u64) {
        for ticket in &mut self.all {
            if ticket.subscription.take_if(|(known, _)| *known == id).is_some() {
                self.unsubscribed.push(ticket.account);
            }
        }
    }

    /// Returns whether the account has a subscription that is older than an id.
    pub fn is_subscribed_since(&self, account: u64, since: u64) -> bool {
        self.valid(account).any(|ticket| ticket.subscription.as_ref().is_some_and(|(id, _)| *id < since))
    }

    /// Takes the accounts that have lost their last subscription since the previous call, in the order of those losses.
    pub fn take_unsubscribed(&mut self) -> Vec<u64> {
        let all = std::mem::take(&mut self.unsubscribed);
        let last_losses = all.iter().enumerate().filter(|(at, account)| !all[at + 1..].contains(account));
        last_losses.map(|(_, account)| *account).filter(|account| !self.is_subscribed_since(*account, NEVER)).collect()
    }

    /// Revokes all tickets of an account, after a password change or its deletion.
    pub fn revoke_all(&mut self, index: u64, account: u64) {
        self.end(index, |ticket| ticket.account == account);
    }

    fn end(&mut self, index: u64, is_meant: impl Fn(&Ticket) -> bool) {
        for ticket in self.all.iter_mut().filter(|ticket| ticket.to == NEVER && is_meant(ticket)) {
            ticket.to = index;
            if ticket.subscription.take().is_some() {
                self.unsubscribed.push(ticket.account);
            }
        }
    }

    /// Whether the account has the ticket with this hash now.
    pub fn is_valid(&self, account: u64, hash: &str) -> bool {
        self.valid(account).any(|ticket| ticket.hash == hash)
    }

    /// Returns whether one of the accounts had the ticket at some id in the range, and whether it had it at all of them.
    pub fn validity(&self, accounts: &[u64], ticket: &str, (from, to): (u64, u64)) -> (bool, bool) {
        let hash = sha256(ticket);
        let mut known = self.all.iter().filter(|ticket| ticket.hash == hash && accounts.contains(&ticket.account));
        let Some(ticket) = known.next() else { return (false, false) };
        (ticket.from <= to && ticket.to > from, ticket.from <= from && ticket.to > to)
    }
}

/// Returns the hash of a token, as the log prints it.
pub fn sha256(token: &str) -> String {
    chat::TicketHash(Sha256::digest(token).into()).to_string()
}

/// Returns the fingerprint of a password as commands carry it: the FNV-1a hash of the stored value.
pub fn password_fingerprint(password: Option<&(u64, String)>) -> String {
    let stored = format!("$sim${}", password.expect("all accounts have one").1);
    let digest = stored
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    format!("{digest:016x}")
}
