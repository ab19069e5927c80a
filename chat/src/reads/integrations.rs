//! The queries about integration keys.

use crate::requests::integrations::access::managed_room;
use crate::rules::context::{OrRefused, Refused};
use crate::{AccountId, ErrCode, Integration, IntegrationFilter, KeyReadings, Name, Storage, TicketHash};

/// A query about integration keys.
#[derive(Clone, Debug)]
pub enum IntegrationQuery {
    /// Lists the keys of a room for an account that manages them.
    List(AccountId, Name),
    /// Looks up the key with this hash. It is refused with `FORBIDDEN` if the key's program is suspended.
    Key(TicketHash),
}

/// A key, with the names for the ids that it stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedIntegration {
    /// The key.
    pub integration: Integration,
    /// The name of its room.
    pub room: Name,
    /// The name under which it posts.
    pub program: Name,
    /// The name of its creator.
    pub creator: Name,
    /// What its requests have shown. Only a list has this.
    pub readings: Option<KeyReadings>,
}

pub(super) fn answer<S: Storage>(storage: &S, query: &IntegrationQuery) -> OrRefused<Vec<NamedIntegration>, S> {
    let filter = match query {
        IntegrationQuery::List(account, room) => IntegrationFilter::Room(managed_room(storage, *account, room)?.id),
        IntegrationQuery::Key(hash) => IntegrationFilter::Hash(*hash),
    };
    let mut found = Vec::new();
    for integration in storage.integrations(filter)? {
        if matches!(query, IntegrationQuery::Key(_)) && storage.is_suspended(integration.program)? {
            return Err(Refused(ErrCode::Forbidden));
        }
        if let Some(room) = storage.name_of(integration.room)?
            && let Some(program) = storage.name_of(integration.program)?
            && let Some(creator) = storage.name_of(integration.creator)?
        {
            let readings = match query {
                IntegrationQuery::List(..) => storage.key_readings(integration.id)?,
                IntegrationQuery::Key(_) => None,
            };
            found.push(NamedIntegration { integration, room, program, creator, readings });
        }
    }
    Ok(found)
}
