//! What every rule works with: the entry that is being applied, and a result that can be a refusal.

use super::effect::Effect;
use super::quota::Quota;
use crate::grammar::{ErrCode, Millis};
use crate::storage::StorageBase;
use crate::types::{ConversationEvent, EventKind, MessageId, Name};

pub(crate) use RuleError::Refused;

/// Why a rule or a query has no result. `?` passes on both.
pub(crate) enum RuleError<E> {
    /// The request is refused with this code, which is its answer.
    Refused(ErrCode),
    /// The storage has failed.
    Failed(E),
}

impl<E> From<E> for RuleError<E> {
    fn from(error: E) -> Self {
        Self::Failed(error)
    }
}

/// The result of an operation on the storage `S` that can also refuse the request.
pub(crate) type OrRefused<T, S> = Result<T, RuleError<<S as StorageBase>::Error>>;

/// Moves a refusal into the inner `Result`, so that `?` propagates only storage errors.
pub(crate) fn catch_refusal<T, E>(result: Result<T, RuleError<E>>) -> Result<Result<T, ErrCode>, E> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(Refused(code)) => Ok(Err(code)),
        Err(RuleError::Failed(error)) => Err(error),
    }
}

/// The context in which one log entry is applied: the values that the leader stamped on it, and the effects that it has caused.
pub(crate) struct ApplyContext<'a> {
    pub index: u64,
    pub time: Millis,
    /// Whether the recipient of a direct message was online.
    pub online: bool,
    pub quota: &'a Quota,
    /// The number of `Delivery` records that this log entry has stored so far.
    pub deliveries: u64,
    pub effects: &'a mut Vec<Effect>,
}

impl ApplyContext<'_> {
    /// Creates an event with the index and the time of the log entry that is being applied.
    pub fn event(&self, chat: &Name, what: EventKind, by: &Name, value: impl Into<String>) -> ConversationEvent {
        let at = MessageId(self.index);
        let time = self.time;
        ConversationEvent { at, chat: chat.clone(), time, what, by: by.clone(), value: value.into() }
    }
}
