//! The releases that the hosts have installed and that their replicas run, and the one check that none is too old to run beside this one.

use std::fmt;

use chat::{OLDEST_PEER_RELEASE, comma_separated};
use plainsong_command::report::Report;
use plainsong_command::shell::Shell;
use plainsong_command::{Exit, Failure};
use plainsong_replica::replica::cluster::releases::RELEASE;

/// The numbers of a release, without what a package adds to tell its builds apart. The default stands for one that names none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Release([u32; 3]);

impl Release {
    /// Reads a name such as `0.9.0+7.g62d2ba5`.
    pub fn parse(name: &str) -> Option<Self> {
        let numbers = name.split(['+', '-']).next()?.split('.').map(|number| number.parse().ok());
        Some(Self(numbers.collect::<Option<Vec<_>>>()?.try_into().ok()?))
    }

    pub fn own() -> Self {
        Self::parse(RELEASE).unwrap_or_default()
    }

    /// Returns the release of the replica that has answered.
    pub fn running(report: &Report) -> Self {
        report.own_detail("release").and_then(Self::parse).unwrap_or_default()
    }

    /// Asks a host for the release of its package.
    pub fn installed(host: &str, shell: &Shell) -> Result<Self, Failure> {
        if shell.is_local() {
            return Ok(Self::own());
        }
        let answer = shell.command("plainsong --version").output()?;
        check_exit(host, shell, answer.status.code())?;
        // A login script may have printed something first.
        let printed = String::from_utf8_lossy(&answer.stdout);
        printed.split_whitespace().next_back().and_then(Self::parse).ok_or_else(|| {
            Failure::new(
                Exit::Failed,
                format!("{host} does not say which release it has: --via must pass on its output"),
            )
        })
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            [0, 0, 0] => f.write_str("an early release"),
            [major, minor, patch] => write!(f, "{major}.{minor}.{patch}"),
        }
    }
}

/// Turns the exit code of `plainsong` on a host into advice.
pub(crate) fn check_exit(host: &str, shell: &Shell, code: Option<i32>) -> Result<(), Failure> {
    let advice = match code {
        Some(0) => return Ok(()),
        Some(127) => "install the package there first".to_owned(),
        Some(255) | None => format!("check that `{}` works, or name another way with --via", shell.line("true")),
        Some(_) => "correct what it has printed".to_owned(),
    };
    Err(Failure::new(Exit::Failed, format!("{host} is not set up: {advice}")))
}

/// Fails if one of the releases that hosts have `installed`, or a replica that has given one of the `reports`, is too old.
pub(crate) fn refuse_outdated<'a>(
    installed: impl IntoIterator<Item = (&'a str, Release)>,
    reports: &[Report],
) -> Result<(), Failure> {
    let oldest = Release::parse(OLDEST_PEER_RELEASE).expect("it is a release");
    let installed = installed.into_iter().map(|(host, release)| (format!("{host} has"), release));
    let running =
        reports.iter().map(|report| (format!("replica {} runs", report.answered_by), Release::running(report)));
    let outdated = installed.chain(running).filter(|(_, release)| *release < oldest);
    let outdated = comma_separated(outdated.map(|(who, release)| format!("{who} {release}")));
    if outdated.is_empty() {
        return Ok(());
    }
    let why = format!(
        "{outdated}, but {own} runs only beside {oldest} or later\n\
         upgrade to {oldest} first, with its own `plainsong upgrade`; or install {own} on all hosts, stop all replicas once, and start \
         them again",
        own = Release::own()
    );
    Err(Failure::new(Exit::Failed, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn release(name: &str) -> Release {
        Release::parse(name).expect(name)
    }

    #[test]
    fn releases_are_ordered_by_their_numbers() {
        assert!(release("0.9.0+7.g62d2ba5") == release("0.9.0") && release("0.9.1") < release("0.10.0"));
        assert_eq!(["0.9", "0.9.0.1", "sh:"].map(Release::parse), [None; 3]);
    }

    #[test]
    fn a_host_or_a_replica_before_the_previous_release_is_refused_with_both_ways() {
        let report = |details: &[&str]| {
            let lines =
                details.iter().map(|name| format!("detail|2|release|{name}")).chain(["ok|status|2|1|7|1".into()]);
            [Report::parse("00ff", &Vec::from_iter(lines)).expect("well-formed")]
        };
        let refusal = |installed, running| refuse_outdated([("a", release(installed))], &report(running)).err();
        assert!(refusal(OLDEST_PEER_RELEASE, &[OLDEST_PEER_RELEASE]).is_none());
        for (installed, running, who) in [
            ("0.9.0", &[RELEASE][..], "a has 0.9.0, but"),
            (RELEASE, &["0.9.0"], "replica 2 runs 0.9.0, but"),
            (RELEASE, &[], "replica 2 runs an early release, but"),
        ] {
            let why = refusal(installed, running).expect(who).to_string();
            assert!(why.starts_with(who) && why.contains("first") && why.contains("stop all replicas once"), "{why}");
        }
    }
}
