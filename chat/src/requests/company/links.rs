//! Stores which identity is linked to which account, and that account's newest pass.

use super::label::CompanyLabel;
use crate::core::context::{OrRefused, Refused};
use crate::grammar::{ErrCode, Millis};
use crate::storage::encoding::encode_fields;
use crate::storage::rows::CLUSTER;
use crate::storage::{Account, Encoding, Row, Storage};
use crate::types::{AccountId, Name, TicketHash};

/// The SHA-256 of a provider's issuer and of the `sub` that it gives a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompanyIdentity(pub TicketHash);

/// Belongs to a linked account.
pub(super) struct CompanyLink {
    pub identity: CompanyIdentity,
    pub pass: TicketHash,
    pub pass_expires: Millis,
}

/// Leads from an identity to its account.
struct LinkedAccount(AccountId);

encode_fields! {
    CompanyIdentity { 0 }
    CompanyLink { identity, pass, pass_expires }
    LinkedAccount { 0 }
}

impl Encoding for TicketHash {
    fn encode(&self, out: &mut String) {
        *out += &format!("{self} ");
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let (digits, after) = rest.split_once(' ')?;
        *rest = after;
        Self::parse(digits)
    }
}

impl Row for CompanyLink {
    const TABLE: &'static str = "company_links";
    type Owner = AccountId;
    type Key = ();
}

impl Row for LinkedAccount {
    const TABLE: &'static str = "linked_accounts";
    type Owner = AccountId;
    type Key = CompanyIdentity;
}

impl CompanyLink {
    pub(super) fn of<S: Storage>(storage: &S, account: AccountId) -> Result<Option<Self>, S::Error> {
        storage.row(account, &())
    }

    pub(super) fn store<S: Storage>(&self, storage: &mut S, index: u64, account: AccountId) -> Result<(), S::Error> {
        storage.set_row(CLUSTER, &self.identity, index, &LinkedAccount(account))?;
        storage.set_row(account, &(), index, self)
    }
}

pub(crate) fn is_linked<S: Storage>(storage: &S, account: AccountId) -> Result<bool, S::Error> {
    Ok(CompanyLink::of(storage, account)?.is_some())
}

/// A link of format 18 has no label until its next sign-in.
pub(crate) fn label_of<S: Storage>(storage: &S, account: AccountId) -> Result<Option<CompanyLabel>, S::Error> {
    storage.row(account, &())
}

pub(crate) fn account_of<S: Storage>(storage: &S, identity: &CompanyIdentity) -> Result<Option<Account>, S::Error> {
    let Some(LinkedAccount(id)) = storage.row(CLUSTER, identity)? else { return Ok(None) };
    storage.name_of(id)?.map_or(Ok(None), |name| storage.account(&name))
}

/// Returns the account with this name, if this is its pass at the time `now`.
pub(crate) fn check_pass<S: Storage>(
    storage: &S,
    name: &Name,
    pass: &TicketHash,
    now: Millis,
) -> OrRefused<Account, S> {
    let account = storage.account(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    let is_valid =
        CompanyLink::of(storage, account.id)?.is_some_and(|link| link.pass == *pass && now < link.pass_expires);
    if is_valid { Ok(account) } else { Err(Refused(ErrCode::WrongPassword)) }
}

pub(crate) fn end_pass<S: Storage>(storage: &mut S, index: u64, account: AccountId) -> Result<(), S::Error> {
    let Some(link) = CompanyLink::of(storage, account)? else { return Ok(()) };
    CompanyLink { pass_expires: Millis(0), ..link }.store(storage, index, account)
}

pub(crate) fn unlink<S: Storage>(storage: &mut S, account: AccountId) -> Result<(), S::Error> {
    let Some(link) = CompanyLink::of(storage, account)? else { return Ok(()) };
    storage.remove_row::<LinkedAccount>(CLUSTER, &link.identity)?;
    storage.remove_row::<CompanyLabel>(account, &())?;
    storage.remove_row::<CompanyLink>(account, &())
}
