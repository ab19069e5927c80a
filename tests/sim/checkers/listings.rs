//! Checks that a list of people, rooms, pins or links was true at some moment between its request and its reply.

use std::ops::RangeInclusive;

use plainsong_consensus::Index;

use super::{Model, ensure};

/// The requests whose replies are read in several steps, so that their lines may be from different moments.
const READ_IN_STEPS: [&str; 3] = ["people", "pins", "admin"];

/// Checks the lines of a reply, or the code of its refusal. Other requests than those of [`Model::listing`] pass.
pub fn check_listing(
    model: &Model,
    me: u64,
    request: &str,
    actual: Result<&[String], &str>,
    during: RangeInclusive<u64>,
) {
    let fields: Vec<&str> = request.split('|').collect();
    let mut versions = Vec::new();
    for index in during.rev() {
        let Some(expected) = model.listing(me, &fields, Index(index)) else { return };
        let is_equal = match (&expected, actual) {
            (Ok(patterns), Ok(lines)) => {
                patterns.len() == lines.len()
                    && patterns.iter().zip(lines).all(|(pattern, line)| matches(pattern, line))
            }
            (Err(expected), Err(code)) => *expected == code,
            _ => false,
        };
        if is_equal {
            return;
        }
        if versions.last() != Some(&expected) {
            versions.push(expected);
        }
    }
    let is_mixed = READ_IN_STEPS.contains(&fields[0]) && actual.is_ok_and(|lines| is_mixture(model, lines, &versions));
    ensure!(Listings, is_mixed, "{request} by {me} is answered with {actual:?}, but it was {versions:?}");
}

/// Returns whether each line is from one of the versions and comes once, and none is missing that all versions have.
fn is_mixture(model: &Model, lines: &[String], versions: &[Result<Vec<String>, &str>]) -> bool {
    let patterns = || versions.iter().flatten().flatten();
    let count = |pattern: &String| lines.iter().filter(|line| matches(pattern, line)).count();
    let is_required = |pattern: &String| {
        versions.iter().all(|version| version.as_ref().is_ok_and(|all| all.contains(pattern)))
            && !model.is_optional(pattern)
    };
    versions.iter().any(Result::is_ok)
        && lines.iter().all(|line| patterns().any(|pattern| matches(pattern, line)))
        && patterns().all(|pattern| (usize::from(is_required(pattern))..=1).contains(&count(pattern)))
}

fn matches(pattern: &str, line: &str) -> bool {
    let field_matches = |(pattern, field): (&str, &str)| match pattern {
        "*" => true,
        "+" => !["", "-"].contains(&field),
        _ => pattern.split('/').any(|choice| choice == field),
    };
    pattern.split('|').count() == line.split('|').count() && pattern.split('|').zip(line.split('|')).all(field_matches)
}
