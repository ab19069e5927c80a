//! The pager's requests as people and programs type them. Their rules, and their form in the log, are in [`crate::pager`].

pub(super) mod contact;
pub(crate) mod fields;
pub(super) mod incidents;
pub(super) mod intake;
pub(crate) mod schedule;

use super::Request;
use super::change::Change;
use crate::pager::PagingRequest;

impl From<PagingRequest> for Request {
    fn from(request: PagingRequest) -> Self {
        Self::Change(Change::Paging(Box::new(request)))
    }
}
