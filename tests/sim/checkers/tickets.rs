//! Tickets and passwords, by a reader of the log's text that shares no code with the product: which account had which, and when.

use sha2::{Digest, Sha256};

const NEVER: u64 = u64::MAX;
/// An account has no more.
const KEPT: usize = 20;

#[derive(Debug)]
struct Ticket {
    account: u64,
    /// As the log prints it.
    hash: String,
    from: u64,
    to: u64,
}

/// See the module's header.
#[derive(Debug, Default)]
pub struct Tickets(Vec<Ticket>);

impl Tickets {
    /// The arguments of a `22` in the log.
    pub fn change(&mut self, index: u64, account: u64, args: &str) {
        if let Some(hash) = args.strip_prefix("end|") {
            return self.end(index, |ticket| ticket.account == account && ticket.hash == hash);
        }
        self.0.push(Ticket { account, hash: args.to_owned(), from: index, to: NEVER });
        let mut valid = self.0.iter_mut().filter(|ticket| (ticket.account, ticket.to) == (account, NEVER));
        if let Some(oldest) = valid.next().filter(|_| valid.count() >= KEPT) {
            oldest.to = index;
        }
    }

    /// The account has another password, or is gone.
    pub fn end_all(&mut self, index: u64, account: u64) {
        self.end(index, |ticket| ticket.account == account);
    }

    fn end(&mut self, index: u64, is_meant: impl Fn(&Ticket) -> bool) {
        self.0.iter_mut().filter(|ticket| ticket.to == NEVER && is_meant(ticket)).for_each(|ticket| ticket.to = index);
    }

    /// Whether the account has the ticket with this hash now.
    pub fn is_valid(&self, account: u64, hash: &str) -> bool {
        self.0.iter().any(|ticket| (ticket.account, ticket.to) == (account, NEVER) && ticket.hash == hash)
    }

    /// Whether one of these accounts had the ticket at some entry of a range, and whether at all of them.
    pub fn had(&self, accounts: &[u64], ticket: &str, (from, to): (u64, u64)) -> (bool, bool) {
        let hash: String = Sha256::digest(ticket).iter().map(|byte| format!("{byte:02x}")).collect();
        let mut known = self.0.iter().filter(|ticket| ticket.hash == hash && accounts.contains(&ticket.account));
        let Some(ticket) = known.next() else { return (false, false) };
        (ticket.from <= to && ticket.to > from, ticket.from <= from && ticket.to > to)
    }
}

/// What a command says of the password under which its connection logged in: FNV-1a of what is stored.
pub fn mark_of(password: Option<&(u64, String)>) -> String {
    let stored = format!("$sim${}", password.expect("all accounts have one").1);
    let digest = stored
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    format!("{digest:016x}")
}
