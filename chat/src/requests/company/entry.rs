//! The log entries of the company login, and their rules.
//!
//! ```text
//! |75|bob|login|<identity>:<SHA-256 of the pass>
//! |75|bob|link|12|<password fingerprint>|<identity>:<SHA-256 of the pass>
//! |75|zoe|redeem|90|<identity>:<SHA-256 of the pass>
//! |75|bob|signout|12|<password fingerprint>
//! ```
//!
//! Since [`crate::Feature::CompanyLabels`], a space and the label follow the pass. So `plainsong log` hides it together with that.

use std::fmt;

use super::label::CompanyLabel;
use super::links::{CompanyIdentity, CompanyLink, account_of, is_linked, label_of};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::grammar::numbers::COMPANY;
use crate::grammar::{ErrCode, Millis, number};
use crate::limits::PASS_MILLIS;
use crate::requests::accounts::change_own_password;
use crate::requests::admin::redemption::Redemption;
use crate::storage::{Account, Storage};
use crate::types::pager::FeedKey;
use crate::types::{AccountId, LinkId, LinkPurpose, MessageId, Name, PasswordFingerprint, PasswordHash, TicketHash};

/// A [`crate::CompanyRequest`] as the log stores it. The replica that proposes it has asked the provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompanyEntry {
    /// The name of the account.
    pub name: Name,
    /// What happens to it.
    pub action: CompanyAction,
    /// What is shown of the link from now on. Without one, the account keeps its label.
    pub label: Option<CompanyLabel>,
}

/// The kinds of a [`CompanyEntry`]. One with a fingerprint is refused unless the account still has that id and that password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompanyAction {
    /// Replaces the pass.
    Login(SignIn),
    /// Links the account, and ends its password.
    Link(AccountId, PasswordFingerprint, SignIn),
    /// Uses an invitation or a welcome link, and links its account.
    Redeem(LinkId, SignIn),
    /// Signs out all devices.
    SignOut(AccountId, PasswordFingerprint),
}

/// A sign-in that the provider has confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignIn {
    /// Who has signed in.
    pub identity: CompanyIdentity,
    /// The SHA-256 of the new pass.
    pub pass: TicketHash,
}

impl fmt::Display for CompanyEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let print = |SignIn { identity, pass }| format!("{}:{pass}", identity.0);
        write!(f, "{COMPANY}|{}|", self.name)?;
        match self.action {
            CompanyAction::Login(sign_in) => write!(f, "login|{}", print(sign_in)),
            CompanyAction::Link(id, password, sign_in) => write!(f, "link|{id}|{password}|{}", print(sign_in)),
            CompanyAction::Redeem(link, sign_in) => write!(f, "redeem|{link}|{}", print(sign_in)),
            CompanyAction::SignOut(id, password) => write!(f, "signout|{id}|{password}"),
        }?;
        self.label.iter().try_for_each(|label| write!(f, " {label}"))
    }
}

impl CompanyEntry {
    /// Parses what `Display` prints after the op.
    pub(crate) fn parse(args: &str) -> Option<Self> {
        let sign_in = |field: &str| {
            let (identity, pass) = field.split_once(':')?;
            Some(SignIn { identity: CompanyIdentity(TicketHash::parse(identity)?), pass: TicketHash::parse(pass)? })
        };
        let account = |id| number::parse(id).map(AccountId);
        let (name, rest) = args.split_once('|')?;
        let (rest, label) = match rest.split_once(' ') {
            Some((rest, label)) => (rest, Some(CompanyLabel::parse(label)?)),
            None => (rest, None),
        };
        let action = match rest.split('|').collect::<Vec<_>>()[..] {
            ["login", hashes] => CompanyAction::Login(sign_in(hashes)?),
            ["link", id, password, hashes] => {
                CompanyAction::Link(account(id)?, PasswordFingerprint::parse(password)?, sign_in(hashes)?)
            }
            ["redeem", link, hashes] => CompanyAction::Redeem(LinkId(number::parse(link)?), sign_in(hashes)?),
            ["signout", id, password] => CompanyAction::SignOut(account(id)?, PasswordFingerprint::parse(password)?),
            _ => return None,
        };
        Some(Self { name: Name::from_log(name).ok()?, action, label })
    }

    /// Makes the checks that need no time.
    pub(crate) fn check<S: Storage>(&self, storage: &S, quota: &Quota) -> OrRefused<(), S> {
        let is_free = |sign_in: SignIn| account_of(storage, &sign_in.identity).map(|owner| owner.is_none());
        let is_allowed = match self.action {
            CompanyAction::Login(sign_in) => match account_of(storage, &sign_in.identity)? {
                Some(account) if account.name == self.name => !storage.is_suspended(account.id)?,
                _ => return Err(Refused(ErrCode::NoSuchUser)),
            },
            CompanyAction::Link(id, password, sign_in) => {
                self.logged_in(storage, id, password)?;
                // Otherwise a stolen pass could move the account to the thief's identity.
                !is_linked(storage, id)? && is_free(sign_in)?
            }
            CompanyAction::Redeem(link, sign_in) => {
                let purpose = self.redemption(link, 0).check(storage, quota)?.purpose;
                matches!(purpose, LinkPurpose::Invitation(_) | LinkPurpose::Welcome(_)) && is_free(sign_in)?
            }
            CompanyAction::SignOut(id, password) => is_linked(storage, self.logged_in(storage, id, password)?.id)?,
        };
        if is_allowed { Ok(()) } else { Err(Refused(ErrCode::Forbidden)) }
    }

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        self.check(storage, entry.quota)?;
        let pass_expires = Millis(entry.time.0.saturating_add(PASS_MILLIS));
        let new_link = |SignIn { identity, pass }| Some(CompanyLink { identity, pass, pass_expires });
        let mut label = self.label.clone();
        let link = match self.action {
            CompanyAction::Login(sign_in) => new_link(sign_in),
            CompanyAction::Link(id, password, sign_in) => {
                let account = self.logged_in(storage, id, password)?;
                retire_password(storage, entry, account)?;
                new_link(sign_in)
            }
            CompanyAction::Redeem(link, sign_in) => {
                self.redemption(link, entry.index).apply(storage, entry)?;
                new_link(sign_in)
            }
            CompanyAction::SignOut(id, _) => {
                let kept = CompanyLink::of(storage, id)?;
                label = label_of(storage, id)?;
                change_own_password(storage, entry, id, &PasswordHash::of_linked_account(entry.index))?;
                kept
            }
        };
        if let Some((link, account)) = link.zip(storage.account_id(&self.name)?) {
            link.store(storage, entry.index, account)?;
            if let Some(label) = &label {
                storage.set_row(account, &(), entry.index, label)?;
            }
        }
        Ok(Outcome::Noted)
    }

    fn redemption(&self, link: LinkId, index: u64) -> Redemption {
        Redemption { link, name: self.name.clone(), password: PasswordHash::of_linked_account(index) }
    }

    /// A suspension changes the fingerprint too.
    fn logged_in<S: Storage>(
        &self,
        storage: &S,
        id: AccountId,
        password: PasswordFingerprint,
    ) -> OrRefused<Account, S> {
        let is_same =
            |account: &Account| account.id == id && PasswordFingerprint::of(account.password.as_ref()) == password;
        storage.account(&self.name)?.filter(is_same).ok_or(Refused(ErrCode::NotLoggedIn))
    }
}

/// Ends an account's password, and keeps its devices, its phones and the key of its calendar.
fn retire_password<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    Account { id, password, .. }: Account,
) -> Result<(), S::Error> {
    let new = PasswordHash::of_linked_account(entry.index);
    let Some(old) = password else {
        // Anybody could have added those.
        return change_own_password(storage, entry, id, &new).map(drop);
    };
    let [before, after] = [&old, &new].map(|hash| PasswordFingerprint::of(Some(hash)));
    if let Some(key) = storage.feed_key(id)?.filter(|key| key.password_fingerprint == before) {
        storage.set_feed_key(id, Some(FeedKey { password_fingerprint: after, ..key }))?;
    }
    entry.effects.push(Effect::PasswordRetired { at: MessageId(entry.index), account: id });
    entry.revoke_resets_of(storage, id)?;
    storage.set_password(id, Some(&new))
}
