//! Lists the names of accounts in one step.

use crate::requests::names::NameCollector;
use crate::storage::Storage;
use crate::types::{Name, Regex};

/// Returns the first `limit` matching names after `after`, and the number of all that match.
pub(crate) fn list<S: Storage>(
    storage: &S,
    regex: Option<Regex>,
    after: Option<&Name>,
    limit: usize,
) -> Result<(Vec<Name>, u64), S::Error> {
    let mut listing = NameCollector::new(regex, limit);
    storage.names(after, &mut |name| {
        listing.add_name(name.as_str());
        true
    })?;
    Ok((listing.names, listing.matching))
}
