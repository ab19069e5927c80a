//! The release that this replica names to the others, in `status`, in the metrics and in the log.

/// The release name of this build. A packaged build sets it to more than the source's version number, so that two
/// builds of the same version can be told apart.
pub const RELEASE: &str = match option_env!("PLAINSONG_RELEASE") {
    Some(release) => release,
    None => env!("CARGO_PKG_VERSION"),
};
