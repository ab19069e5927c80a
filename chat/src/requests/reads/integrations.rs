//! The queries about integration keys.

use crate::core::context::{OrRefused, Refused};
use crate::core::rights::{Deed, room_for};
use crate::grammar::ErrCode;
use crate::requests::admin::leavers::is_stopped;
use crate::storage::{IntegrationFilter, Storage};
use crate::types::{AccountId, Integration, KeyReadings, Name, TicketHash};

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

pub(crate) fn list<S: Storage>(storage: &S, account: AccountId, room: &Name) -> OrRefused<Vec<NamedIntegration>, S> {
    let mut found = Vec::new();
    for integration in
        storage.integrations(IntegrationFilter::Room(room_for(storage, account, Deed::ManageKeys, room)?.id))?
    {
        let readings = storage.key_readings(integration.id)?;
        found.extend(named(storage, integration, readings)?);
    }
    Ok(found)
}

pub(crate) fn find<S: Storage>(storage: &S, hash: TicketHash) -> OrRefused<Option<NamedIntegration>, S> {
    match storage.integrations(IntegrationFilter::Hash(hash))?.into_iter().next() {
        Some(integration) if storage.is_suspended(integration.program)? => Err(Refused(ErrCode::Forbidden)),
        Some(integration) if is_stopped(storage, &integration)? => Err(Refused(ErrCode::WrongPassword)),
        Some(integration) => Ok(named(storage, integration, None)?),
        None => Ok(None),
    }
}

fn named<S: Storage>(
    storage: &S,
    integration: Integration,
    readings: Option<KeyReadings>,
) -> Result<Option<NamedIntegration>, S::Error> {
    let Some(room) = storage.name_of(integration.room)? else { return Ok(None) };
    let Some(program) = storage.name_of(integration.program)? else { return Ok(None) };
    let Some(creator) = storage.name_of(integration.creator)? else { return Ok(None) };
    Ok(Some(NamedIntegration { integration, room, program, creator, readings }))
}
