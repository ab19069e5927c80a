//! Prints the reply to `schedule|#room|entries`.

use bytes::BytesMut;
use chat::pager::{Absence, Override, ScheduleEntries};
use chat::{AccountId, DataLine, Millis};

use crate::on_call::rotation::Turns;
use crate::on_call::schedule_changes::name_in;

/// Returns the lines of the entries that have not ended, and their number.
pub(super) fn entry_lines(ScheduleEntries { schedule, origins }: &ScheduleEntries, now: Millis) -> (BytesMut, u64) {
    let name = |account: Option<AccountId>| account.map_or("", |account| name_in(schedule, account));
    let overrides = &schedule.paging.overrides;
    let present = Turns::new(&schedule.paging.rotation, schedule.paging.shifts.as_ref());
    let mut lines = BytesMut::new();
    let mut count = 0;
    for halves in overrides.chunk_by(|one, next| one.entry_id() == next.entry_id()) {
        let id = halves[0].entry_id();
        let Some(origin) = origins.get(&id) else { continue };
        let former = Turns::new(&origin.rotation, origin.shifts.as_ref());
        let kind = if halves.len() > 1 { "swap" } else { "override" };
        let is_outdated = halves.iter().any(|one| present.outdates(one, &former, now));
        for &half @ Override { account, from, until, .. } in halves {
            let state = match half.voided_by(schedule.absences_of(account), now).next() {
                _ if is_outdated => "outdated",
                Some(_) => "voided",
                None => "current",
            };
            let older = overrides.iter().take_while(|other| other.entry_id() != id);
            let covered = older.filter(|other| (other.from..other.until).contains(&from)).last();
            let replaced = name(covered.map(|other| other.account).or(former.account(from)));
            DataLine::Entry {
                id,
                kind,
                name: name(Some(account)),
                from,
                until,
                author: name(origin.author),
                replaced,
                state,
            }
            .write(&mut lines);
            count += 1;
        }
    }
    for (account, Absence { id, from, until }) in schedule.coming_absences(now) {
        let author = name(origins.get(&id).and_then(|origin| origin.author));
        let name = name(Some(account));
        DataLine::Entry { id, kind: "absence", name, from, until, author, replaced: name, state: "current" }
            .write(&mut lines);
        count += 1;
    }
    (lines, count)
}

#[cfg(test)]
mod tests {
    use chat::{Command, Name, Outcome, Principal, Quota, Request, reads};
    use plainsong_testkit::MapStorage;
    use proptest::prelude::*;

    use super::*;

    const NAMES: [&str; 4] = ["anna", "bob", "carol", "dave"];
    /// A time before all entries.
    const NOW: Millis = Millis(1_798_761_600_000);
    const FIRST_ID: u64 = 100;

    /// Returns the state after these requests of anna, which have the ids from `FIRST_ID` on. An empty one only takes its id.
    fn state_after(requests: &[impl AsRef<str>]) -> MapStorage {
        let mut state = MapStorage::default();
        state.set_format(chat::NEWEST_FORMAT);
        let mut apply = |index, command: Command| {
            let Ok(outcome) = chat::apply(&mut state, index, NOW, true, &Quota::NONE, &command, &mut Vec::new());
            assert!(!matches!(outcome, Outcome::Refused(_)), "{command}: {outcome:?}");
        };
        for (index, name) in (1..).step_by(2).zip(NAMES) {
            apply(index, Command::parse(&format!("|1|{name}")).expect("a command"));
            apply(index + 1, Command::parse(&format!("{name}#{index}|14|#ops")).expect("a command"));
        }
        for (index, line) in (FIRST_ID..).zip(requests.iter().map(AsRef::as_ref)).filter(|(_, line)| !line.is_empty()) {
            let Ok(Request::Change(change)) = chat::requests::parse(line, true).request else { panic!("{line}") };
            let principal = Principal { name: Name::from_stored("anna"), id: AccountId(1) };
            apply(index, Command::Change { principal, key: None, change });
        }
        state
    }

    fn entries_after(requests: &[impl AsRef<str>]) -> ScheduleEntries {
        let query =
            reads::ReadEntries { account: AccountId(1), room: Name::from_stored("#ops"), draft: None, now: NOW };
        *state_after(requests).read(query).expect("anna is a member")
    }

    #[test]
    fn a_swap_is_outdated_while_the_rotation_gives_its_shifts_to_others() {
        let rotation = |names, hour| format!("set|#ops|rotation|{names}|1w|2026-12-28T{hour}:00[Europe/Berlin]");
        let swap = "swap|#ops|bob|2027-01-18T09:00:00Z|1w|anna|2027-01-25T09:00:00Z|1w".to_owned();
        let team = "anna,bob,carol";
        for (names, hour, state) in
            [("anna,bob,carol,dave", "10", "outdated"), (team, "09", "outdated"), ("anna,bob,dave", "10", "current")]
        {
            let (lines, _) =
                entry_lines(&entries_after(&[rotation(team, "10"), swap.clone(), rotation(names, hour)]), NOW);
            let first =
                format!("entry|101|swap|bob|2027-01-18T09:00:00.000Z|2027-01-25T09:00:00.000Z|anna|anna|{state}");
            let second =
                format!("entry|101|swap|anna|2027-01-25T09:00:00.000Z|2027-02-01T09:00:00.000Z|anna|bob|{state}");
            assert_eq!(lines, format!("{first}\n{second}\n"));
        }
    }

    #[test]
    fn only_a_later_absence_in_its_time_voids_an_override() {
        let cover = "override|#ops|anna|2027-01-18|1w";
        for (requests, is_voided) in [
            ([cover, "absence|2027-01-24|3d"], true),
            ([cover, "absence|2027-01-25|3d"], false),
            (["absence|2027-01-24|3d", cover], false),
        ] {
            let (lines, _) = entry_lines(&entries_after(&requests), NOW);
            assert_eq!(String::from_utf8_lossy(&lines).contains("|voided\n"), is_voided, "{requests:?}");
        }
    }

    proptest! {
        #[test]
        fn removing_entries_gives_the_schedule_that_there_would_be_without_them(
            steps in prop::collection::vec((0..6, 0..4_usize, 10..28, any::<prop::sample::Index>()), 1..11),
        ) {
            let mut with: Vec<String> = Vec::new();
            let mut without: Vec<String> = Vec::new();
            for (kind, person, day, earlier) in steps {
                let name = NAMES[person];
                let added = match kind {
                    0 => format!("override|#ops|{name}|2027-01-{day}|3d"),
                    1 => format!("swap|#ops|{name}|2027-01-{day}|1d|bob|2027-02-{day}|1d"),
                    2 => format!("absence|2027-01-{day}|5d"),
                    3 => format!("set|#ops|rotation|{}|2d|2026-12-{day}T09:00[Europe/Berlin]", NAMES[..=person].join(",")),
                    _ => String::new(),
                };
                without.push(added.clone());
                let at = earlier.index(without.len());
                let form = match without[at].split('|').next().filter(|_| added.is_empty()) {
                    Some("override" | "swap") => "schedule|#ops",
                    Some("absence") => "absence",
                    _ => {
                        with.push(added);
                        continue;
                    }
                };
                with.push(format!("{form}|remove|{}", FIRST_ID + at as u64));
                without[at].clear();
            }
            let [with, without] = [with, without].map(|requests| entries_after(&requests));
            prop_assert_eq!(entry_lines(&with, NOW), entry_lines(&without, NOW));
            prop_assert_eq!(super::super::duty_lines(&with.schedule, NOW), super::super::duty_lines(&without.schedule, NOW));
        }
    }
}
