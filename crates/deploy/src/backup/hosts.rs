//! Chooses the host that takes a backup.

use plainsong_command::{Exit, Failure, output};
use plainsong_storage::series::{self, Extent};

/// Keeps those of the `hosts` whose logs reach furthest. The backup of another one would silently lack messages. If no log can be
/// measured, all stay.
pub(super) fn keep_furthest<H>(hosts: Vec<H>, measure: impl Fn(&H) -> Option<Extent>) -> Vec<H> {
    let extents = Vec::from_iter(hosts.iter().map(measure));
    let best = series::keep_newest_of_each_cluster(extents.iter().flatten().collect(), |extent| **extent).pop();
    let end = |extent: Option<&Extent>| extent.map(|extent| (extent.cluster, extent.reach()));
    let measured = hosts.into_iter().zip(&extents);
    measured.filter(|(_, extent)| end(extent.as_ref()) == end(best)).map(|(host, _)| host).collect()
}

/// Lets the `hosts` take a backup in turn, until one has a sound log. `cut_at` gives the last entry of a backup whose log had to be cut.
/// If only those are left, the one that reaches furthest is returned.
pub(super) fn first_with_sound_log<H, T>(
    hosts: &[H],
    take: impl Fn(&H) -> Result<T, Failure>,
    cut_at: impl Fn(&T) -> Option<u64>,
) -> Result<T, Failure> {
    let mut best_cut: Option<T> = None;
    for (position, host) in hosts.iter().enumerate() {
        match take(host) {
            Ok(backup) if cut_at(&backup).is_none() => return Ok(backup),
            Ok(backup) => best_cut = best_cut.filter(|best| cut_at(best) >= cut_at(&backup)).or(Some(backup)),
            Err(failure) if position + 1 == hosts.len() && best_cut.is_none() => return Err(failure),
            Err(failure) => output::print_stderr(&format!("warning: {failure}")),
        }
    }
    best_cut.ok_or_else(|| Failure::new(Exit::Unavailable, "no replica answers"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_with_a_cut_log_is_used_only_if_no_host_has_a_sound_one() {
        // Each host fails, or has a name and the place at which its log is cut.
        let chosen = |hosts: &[Option<(char, Option<u64>)>]| {
            let take = |host: &Option<_>| host.ok_or_else(|| Failure::new(Exit::Data, "it fails"));
            first_with_sound_log(hosts, take, |(_, cut)| *cut).map(|(name, _)| name).map_err(|failure| failure.exit())
        };
        assert_eq!(chosen(&[Some(('a', Some(9))), None, Some(('c', None)), Some(('d', None))]), Ok('c'));
        assert_eq!(chosen(&[Some(('a', Some(7))), Some(('b', Some(9))), Some(('c', Some(8))), None]), Ok('b'));
        assert_eq!([chosen(&[None, None]), chosen(&[])], [Err(Exit::Data), Err(Exit::Unavailable)]);
    }
}
