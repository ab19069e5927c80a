//! The pager's logs that releases have written replay to the states that those releases had, although old rules share helpers with today's.
//!
//! `tests/released/pager` has a log of each release with a pager, and fingerprints of its state every few entries. The digest alone would
//! miss a change that alters no reply, such as that of a timer. `tests/e2e/operation/released/pager.rs` records both.

#[path = "../../../../../tests/released/pager/fingerprint.rs"]
mod fingerprint;

use flate2::read::GzDecoder;

use super::*;
use crate::LogReader;
use fingerprint::Fingerprint;

const FIRST_WITH_PAGER: &str = "0.5.0";

#[test]
#[ignore = "slow"]
fn the_pager_log_of_each_release_replays_to_the_recorded_states() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released");
    let releases = fs::read_to_string(folder.join("commits.txt")).expect("it is there");
    let versions = releases.lines().filter_map(|line| line.split(' ').next());
    let versions = Vec::from_iter(versions.skip_while(|version| *version != FIRST_WITH_PAGER));
    assert!(!versions.is_empty());
    for version in versions {
        check(&folder.join("pager"), version);
    }
}

fn check(folder: &Path, version: &str) {
    let recorded =
        fs::read_to_string(folder.join(format!("{version}.txt"))).expect("scripts/record_release.sh writes it");
    let [unpacked, derived] = [dir(), dir()];
    let packed = fs::File::open(folder.join(format!("{version}.db.gz"))).expect("it is there");
    let mut file = fs::File::create(unpacked.path().join("log.db")).expect("a new file");
    std::io::copy(&mut GzDecoder::new(packed), &mut file).expect("unpacked");
    let log = LogReader::open(unpacked.path()).expect("it opens");
    let mut state = open(derived.path());
    let mut before = Fingerprint::default();
    for line in recorded.lines() {
        let applied = line.split(' ').next().and_then(|index| index.parse().ok()).expect("it begins with an index");
        let entries = log.read(state.applied().next(), Index(applied), usize::MAX).expect("it is intact");
        state.begin().expect("it begins");
        for entry in &entries {
            apply(&mut state, entry, &mut Vec::new()).expect("it applies");
        }
        state.commit().expect("it commits");
        state.finish_purges().expect("it is written");
        let found = Fingerprint::read(derived.path()).expect("it is readable").expect("nothing is left to purge");
        assert!(
            found.line(&before) == line,
            "release {version} had\n{line}\nbut this build has\n{}\nafter {entries:#?}",
            found.line(&before)
        );
        before = found;
    }
    assert!(before.applied > 1_000, "the log of {version} has only {} entries", before.applied);
}
