//! Says in words why a room's targets are skipped, for its announcements and its verdict.

use chat::AccountId;
use chat::pager::{Schedule, Skip, SkipCause};

use super::schedule_changes::{list_some, name_in};

/// Returns a cause and a remedy for each target among these skips. Neither has a `|` or a full stop.
pub(crate) fn describe(schedule: &Schedule, skips: &[Skip]) -> Vec<(String, &'static str)> {
    let describe_target = |skips: &[Skip]| {
        let Skip { target, person, cause } = skips[0];
        let (why, remedy) = match (cause, person) {
            (SkipCause::NoMember, Some(person)) if person == target => {
                ("they are no member of this room".to_owned(), "add them to the room")
            }
            (SkipCause::NoMember, Some(_)) => {
                let people = skips.iter().filter_map(|skip| skip.person);
                let names = list_some(people.map(|person| name_in(schedule, person).to_owned()).collect());
                (format!("it has people on call who are no members of this room ({names})"), "add them to the room")
            }
            (SkipCause::NoMember, None) => {
                ("it has people on call who are no members of this room".to_owned(), "ask that team whom to add")
            }
            (SkipCause::Suspended, _) => ("they are suspended".to_owned(), "name somebody else"),
            (SkipCause::Gone, _) => ("that account or room was deleted".to_owned(), "name somebody else"),
            (SkipCause::Private, _) => {
                ("it is private, and has another owner".to_owned(), "ask its owner to let anyone page it")
            }
            (SkipCause::Empty, _) => ("nobody is on call there".to_owned(), "set up its rotation"),
        };
        let is_partly = cause == SkipCause::NoMember && person != Some(target);
        let when = if is_partly { "can be" } else { "is" };
        (format!("{} {when} skipped in the on-call order, because {why}", name_of(schedule, target)), remedy)
    };
    skips.chunk_by(|one, next| one.target == next.target).map(describe_target).collect()
}

/// `forget` removes the names of deleted accounts and rooms.
fn name_of(schedule: &Schedule, target: AccountId) -> &str {
    Some(name_in(schedule, target)).filter(|name| !name.is_empty()).unwrap_or("a target")
}

#[cfg(test)]
mod tests {
    use chat::Name;

    use super::*;

    #[test]
    fn only_a_room_that_has_outsiders_is_skipped_at_times() {
        let names = [(1, "max"), (2, "#leads")].map(|(id, name)| (AccountId(id), Name::from_stored(name)));
        let schedule = Schedule { names: names.into(), ..Schedule::default() };
        for (target, person, cause, expected) in [
            (1, Some(1), SkipCause::NoMember, "max is skipped in the on-call order, because they are no member"),
            (2, Some(1), SkipCause::NoMember, "#leads can be skipped in the on-call order, because it has people"),
            (2, None, SkipCause::Empty, "#leads is skipped in the on-call order, because nobody"),
            (3, None, SkipCause::Gone, "a target is skipped"),
        ] {
            let skip = Skip { target: AccountId(target), person: person.map(AccountId), cause };
            let described = describe(&schedule, &[skip]);
            assert!(described[0].0.starts_with(expected), "{described:?}");
        }
    }
}
