//! Lists the invitations and keys that an account knows, for the admin or the operator who suspends or closes it.

use crate::core::context::{OrRefused, Refused};
use crate::core::rights::{Deed, may, require_admin};
use crate::grammar::code::tokens;
use crate::grammar::{DataLine, ErrCode, Millis};
use crate::requests::admin::leavers::{may_have_used, used_invitations};
use crate::storage::{IntegrationFilter, Storage};
use crate::types::{AccountId, KeyPurpose, Link, LinkKind, LinkPurpose, Name};

tokens! {
    /// What becomes of an invitation or a key when the account that knows it is suspended or closed.
    AccessState {
        /// The account has used or created this invitation.
        Revoked = "revoked",
        /// This invitation stays valid, although the account may have used it before uses were recorded.
        Unknown = "unknown",
        /// The account has created this calendar key.
        Stopped = "stopped",
        /// The account has created this page or post key.
        Works = "works",
    }
}

/// An invitation or a key that an account knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    /// The protocol's word for an invitation, or for the purpose of a key.
    pub kind: String,
    /// The id of the link or the key.
    pub id: u64,
    /// What becomes of it.
    pub state: AccessState,
    /// The creator of an invitation, or the program of a key.
    pub name: String,
    /// Those of its rooms that the reader can see.
    pub rooms: Vec<String>,
}

impl Access {
    /// Returns its line in a reply.
    pub fn line(&self) -> DataLine<'_> {
        let Self { kind, id, state, name, rooms } = self;
        DataLine::Access {
            kind,
            id: *id,
            state: state.as_str(),
            name,
            rooms: rooms.iter().map(String::as_str).collect(),
        }
    }

    /// Parses a [`Self::line`].
    pub fn parse(line: &str) -> Option<Self> {
        let DataLine::Access { kind, id, state, name, rooms } = DataLine::parse(line)? else { return None };
        let rooms = rooms.into_iter().map(str::to_owned).collect();
        Some(Self { kind: kind.to_owned(), id, state: AccessState::from_token(state)?, name: name.to_owned(), rooms })
    }
}

/// The answer is the same before and after a suspension. Without an `admin`, it is for the operator, who sees all rooms.
pub(crate) fn list<S: Storage>(
    storage: &S,
    name: &Name,
    admin: Option<AccountId>,
    now: Millis,
) -> OrRefused<Vec<Access>, S> {
    admin.map_or(Ok(()), |admin| require_admin(storage, admin))?;
    let account = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    let mut found = Vec::new();
    let mut add = |kind: &str, id, state, named, ids: &[AccountId]| -> Result<(), S::Error> {
        let mut rooms = Vec::new();
        for id in ids {
            if let Some(room) = storage.room(*id)?
                && admin.map_or(Ok(true), |admin| may(storage, admin, Deed::LookInto, &room))?
            {
                rooms.push(room.name.to_string());
            }
        }
        let name = storage.name_of(named)?.map(|name| name.to_string()).unwrap_or_default();
        found.push(Access { kind: kind.to_owned(), id, state, name, rooms });
        Ok(())
    };
    let used = used_invitations(storage, account)?;
    for link in storage.links()?.into_iter().filter(|link| link.uses_left > 0 && now < link.expires) {
        let Link { id, creator, purpose: LinkPurpose::Invitation(rooms), .. } = &link else { continue };
        if *creator == account || used.contains(&link) {
            add(LinkKind::Invite.as_str(), id.0, AccessState::Revoked, *creator, rooms)?;
        } else if !link.is_revoked && may_have_used(storage, account, *id)? {
            add(LinkKind::Invite.as_str(), id.0, AccessState::Unknown, *creator, rooms)?;
        }
    }
    for key in storage.integrations(IntegrationFilter::Creator(account))? {
        let state = if key.purpose == KeyPurpose::Calendar { AccessState::Stopped } else { AccessState::Works };
        add(key.purpose.as_str(), key.id.0, state, key.program, &[key.room])?;
    }
    Ok(found)
}
