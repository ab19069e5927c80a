//! Checks that a list was true at some moment between its request and its reply.
//!
//! Holds: A mention or a reply in a followed thread stays new until the person has seen it or marked it as read.

use std::ops::RangeInclusive;

use plainsong_consensus::Index;

use super::model::Asker;
use super::{Model, ensure};

/// The requests whose replies are read in several steps, so that their lines may be from different moments.
const READ_IN_STEPS: [&str; 5] = ["thread", "incidents", "people", "pins", "admin"];

/// Checks the lines of a reply, or the code of its refusal. Other requests than those of [`Model::listing`] and
/// [`Model::reply_to`] pass.
pub fn check_listing(
    model: &Model,
    asker: &Asker,
    request: &str,
    actual: Result<&[String], &str>,
    during: RangeInclusive<u64>,
) {
    let fields: Vec<&str> = request.split('|').collect();
    let me = asker.account;
    if let ("activity||1000", Ok(lines)) = (request, actual) {
        let fault = model.find_activity_fault(me, lines, during.clone());
        ensure!(Listings, fault.is_none(), "the activity of {me} is {lines:?}, but {fault:?}");
    }
    let stored = actual.ok().filter(|_| request == "device").map(|lines| without_lingering(model, me, lines));
    let actual = actual.map(|lines| stored.as_deref().unwrap_or(lines));
    let mut versions = Vec::new();
    let mut final_lines = Vec::new();
    for index in during.rev() {
        let at = Index(index);
        let Some(mut expected) = model.listing(me, &fields, at).or_else(|| model.reply_to(asker, &fields, at)) else {
            return;
        };
        let is_equal = match (&expected, actual) {
            (Ok(patterns), Ok(lines)) => {
                let lines =
                    if patterns.last().is_some_and(|line| is_final(line)) { lines } else { &lines[..lines.len() - 1] };
                patterns.len() == lines.len()
                    && patterns.iter().zip(lines).all(|(pattern, line)| matches(pattern, line))
            }
            (Err(expected), Err(code)) => *expected == code,
            _ => false,
        };
        if is_equal {
            return;
        }
        if let Ok(patterns) = &mut expected {
            final_lines.extend(patterns.pop_if(|line| is_final(line)));
        }
        if versions.last() != Some(&expected) {
            versions.push(expected);
        }
    }
    final_lines.dedup();
    let is_mixed = READ_IN_STEPS.contains(&fields[0])
        && (versions.len() > 1 || final_lines.is_empty())
        && actual.is_ok_and(|lines| is_mixture(model, &lines[..lines.len() - 1], &versions));
    ensure!(
        Listings,
        is_mixed,
        "{request} by {me} is answered with {actual:?}, but it was {versions:?} and {final_lines:?}"
    );
}

/// Returns the reply to `device` without the connections that have outlived their tickets, which the log does not show.
fn without_lingering(model: &Model, me: u64, lines: &[String]) -> Vec<String> {
    let mut stored = Vec::new();
    for line in lines {
        match line.split('|').collect::<Vec<_>>()[..] {
            ["device", id, _, "revoked" | "own revoked", ..] => {
                let is_former = model.tickets.former_ids(me).iter().any(|former| former.to_string() == id);
                ensure!(Listings, is_former, "{line:?} is no former ticket of {me}");
            }
            ["ok", ..] => stored.push(format!("ok|device|{}", stored.len())),
            _ => stored.push(line.clone()),
        }
    }
    stored
}

fn is_final(line: &str) -> bool {
    line.starts_with("ok|")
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
        _ => pattern == field || pattern.split('/').any(|choice| choice == field),
    };
    pattern.split('|').count() == line.split('|').count() && pattern.split('|').zip(line.split('|')).all(field_matches)
}
