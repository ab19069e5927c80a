//! Searches names for `list`, `who` and `rooms`. It runs on the matcher's thread, because it can take long.
//!
//! After each [`NAMES_PER_CHECK`] names, a search asks whether it may go on. So it needs no clock.

use chat::{AccountNames, MessageId, Name, NameCollector, NamesSnapshot, Pattern, Refusal, SearchQuery, SearchScope};

/// The number of names after which a search checks whether it may continue. With the slowest pattern and the longest names, they take some
/// 30 ms.
const NAMES_PER_CHECK: u64 = 64;

#[derive(Debug)]
pub enum Search {
    /// Search the names of all accounts.
    All {
        /// The regex to match. `None` matches every name.
        pattern: Option<Pattern>,
        /// Only names greater than this one are searched.
        after: Option<Name>,
        /// The maximum number of names to return.
        limit: usize,
        /// The recent changes of names, so that the answer is at least as new as the request.
        now: NamesSnapshot,
    },
    /// Search only these names.
    Among(Pattern, Vec<Name>),
    /// Search the text of the messages before this id.
    Messages(Box<SearchScope>, SearchQuery, MessageId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchResult {
    Names {
        /// The names to show, in ascending order.
        names: Vec<Name>,
        /// The total number of matching names.
        matching: u64,
    },
    /// Candidate messages that may match, newest first.
    Messages {
        ids: Vec<MessageId>,
        /// Whether there may be older candidates.
        has_more: bool,
        /// The newest message that the search covered. Newer ones were not searched.
        searched_to: MessageId,
        /// The number of changes to messages that the search covered. Texts that were replaced later were not searched.
        changes: u64,
    },
    /// The pattern is not a valid regex, or is too slow.
    Refused(Refusal),
    /// The search was abandoned, because other searches had to go first.
    Busy,
}

/// The reason why a running search must be aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchAbort {
    /// The search took too long.
    Slow,
    /// Other searches need the thread.
    Busy,
}

impl Search {
    /// Runs the search in a simulation, where the state has no file, so that [`NamesSnapshot`] has all names. A search of messages finds no
    /// candidates.
    pub fn run_in_memory(&self) -> SearchResult {
        match self {
            Self::All { pattern, after, limit, now } => {
                let Ok(found) = search_all(now, pattern.as_ref(), after.as_ref(), *limit, || Ok(()));
                found
            }
            Self::Among(pattern, names) => search_among(pattern, names, || Ok(())),
            Self::Messages(..) => {
                SearchResult::Messages { ids: Vec::new(), has_more: false, searched_to: MessageId(0), changes: 0 }
            }
        }
    }
}

pub fn search_all<N: AccountNames>(
    all: &N,
    pattern: Option<&Pattern>,
    after: Option<&Name>,
    limit: usize,
    may_continue: impl FnMut() -> Result<(), SearchAbort>,
) -> Result<SearchResult, N::Error> {
    // If the total is known, the names after the last one that is shown need not be read.
    let count = if pattern.is_none() && after.is_none() { Some(all.count()) } else { None };
    let found = search(pattern, limit, count, may_continue, |visit| all.visit(after, visit))?;
    if let SearchResult::Names { names, .. } = &found {
        all.check(names)?;
    }
    Ok(found)
}

pub fn search_among(
    pattern: &Pattern,
    names: &[Name],
    may_continue: impl FnMut() -> Result<(), SearchAbort>,
) -> SearchResult {
    let Ok(found) = search::<std::convert::Infallible>(Some(pattern), names.len(), None, may_continue, |visit| {
        for name in names {
            if !visit(name.as_str()) {
                break;
            }
        }
        Ok(())
    });
    found
}

fn search<E>(
    pattern: Option<&Pattern>,
    limit: usize,
    count: Option<u64>,
    mut may_continue: impl FnMut() -> Result<(), SearchAbort>,
    names: impl FnOnce(&mut dyn FnMut(&str) -> bool) -> Result<(), E>,
) -> Result<SearchResult, E> {
    let regex = match pattern.map(Pattern::compile).transpose() {
        Ok(regex) => regex,
        Err(refusal) => return Ok(SearchResult::Refused(refusal)),
    };
    let mut listing = NameCollector::new(regex, limit);
    let mut seen = 0_u64;
    let mut answer = Ok(());
    names(&mut |name| {
        if count.is_some() && listing.is_full() {
            return false;
        }
        listing.add_name(name);
        seen += 1;
        if seen.is_multiple_of(NAMES_PER_CHECK) {
            answer = may_continue();
        }
        answer.is_ok()
    })?;
    let NameCollector { names, matching, .. } = listing;
    Ok(match (answer, pattern) {
        (Ok(()), _) => SearchResult::Names { names, matching: count.unwrap_or(matching) },
        (Err(SearchAbort::Slow), Some(pattern)) => SearchResult::Refused(pattern.too_slow()),
        (Err(SearchAbort::Slow | SearchAbort::Busy), _) => SearchResult::Busy,
    })
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::convert::Infallible;

    use chat::ErrCode;

    use super::*;

    /// So many names, and how many of them were read.
    struct Many(u64, Cell<u64>);

    impl AccountNames for Many {
        type Error = Infallible;

        fn count(&self) -> u64 {
            self.0
        }

        fn visit(&self, _: Option<&Name>, visit: &mut dyn FnMut(&str) -> bool) -> Result<(), Infallible> {
            for n in 0..self.0 {
                self.1.set(n + 1);
                if !visit(&format!("n{n:06}")) {
                    break;
                }
            }
            Ok(())
        }

        fn check(&self, names: &[Name]) -> Result<(), Infallible> {
            assert!(names.is_sorted());
            Ok(())
        }
    }

    fn pattern(typed: &str) -> Pattern {
        Pattern::new(typed).expect("short")
    }

    #[test]
    fn without_a_pattern_only_the_names_that_are_shown_are_read() {
        let all = Many(1_000_000, Cell::default());
        let Ok(found) = search_all(&all, None, None, 10, || Ok(()));
        let SearchResult::Names { names, matching: 1_000_000 } = found else { panic!("{found:?}") };
        assert_eq!((names.len(), all.1.get()), (10, 11));
    }

    #[test]
    fn a_search_asks_every_few_names_whether_it_may_go_on() {
        let all = Many(10 * NAMES_PER_CHECK, Cell::default());
        for (stop, allowed) in [(SearchAbort::Slow, 3), (SearchAbort::Busy, 0), (SearchAbort::Busy, 10)] {
            let mut asked = 0;
            let Ok(found) = search_all(&all, Some(&pattern("5")), None, 10, || {
                asked += 1;
                if asked <= allowed { Ok(()) } else { Err(stop) }
            });
            assert_eq!((asked, all.1.get()), ((allowed + 1).min(10), (allowed + 1).min(10) * NAMES_PER_CHECK));
            match (stop, found) {
                (SearchAbort::Slow, SearchResult::Refused(refusal)) => assert_eq!(refusal.code, ErrCode::BadRegex),
                (SearchAbort::Busy, SearchResult::Busy) => assert!(allowed < 10),
                (SearchAbort::Busy, SearchResult::Names { .. }) => assert_eq!(allowed, 10),
                (stop, found) => panic!("{stop:?} gives {found:?}"),
            }
        }
    }

    #[test]
    fn some_names_are_searched_in_their_order() {
        let names = ["ann", "bob", "nan"].map(Name::from_stored);
        let found = search_among(&pattern("n$"), &names, || Ok(()));
        assert_eq!(found, SearchResult::Names { names: vec![names[0].clone(), names[2].clone()], matching: 2 });
        assert!(matches!(search_among(&pattern("("), &names, || Ok(())), SearchResult::Refused(_)));
    }
}
