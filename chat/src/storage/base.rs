//! What all storage traits share.

use std::fmt::Debug;

use crate::features::Feature;

/// The error type and the format of a storage. Every storage trait extends this one.
pub trait StorageBase {
    /// An I/O or data error, such as a full disk or a damaged database page. It is `Infallible` for in-memory storage.
    type Error: Debug;

    /// Returns the format version of the state: the number of extensions enabled since release 0.2.0. A rule that a format introduced
    /// applies only from that format on, because earlier log entries must keep their effect.
    fn format_version(&self) -> u64;

    /// Returns whether the state's format has `feature`.
    #[inline]
    fn has_feature(&self, feature: Feature) -> bool {
        self.format_version() >= feature.format()
    }
}
