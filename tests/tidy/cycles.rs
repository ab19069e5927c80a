//! Finds import cycles between the files of a folder.

use std::collections::{BTreeMap, BTreeSet};

use crate::imports::word;
use crate::source::{Source, uses};

/// The files of a folder by their modules: `quorum/node.rs` is `quorum`, `node`, and a folder's `mod.rs` is the folder.
type Files<'s> = BTreeMap<Vec<&'s str>, &'s str>;

/// Returns each file of `folder` with the other files there that it imports. `prefix` is the folder's module path in its crate.
pub fn siblings<'s>(folder: &str, prefix: &[&str], sources: &'s [Source]) -> BTreeMap<&'s str, BTreeSet<&'s str>> {
    let within = format!("{folder}/");
    let codes: BTreeMap<&str, &str> = sources
        .iter()
        .filter_map(|source| Some((source.path.strip_prefix(&within)?.strip_suffix(".rs")?, source.production())))
        .collect();
    let files: Files = codes.keys().map(|file| (module(file), *file)).collect();
    let imported = |file: &'s str, code: &'s str| {
        let module = module(file);
        let children = files.keys().filter(|other| other.split_last().is_some_and(|(_, of)| *of == module[..]));
        let heads = children.filter_map(|child| child.last().copied()).chain(["super", "self", "crate"]);
        let paths = heads.flat_map(|head| paths(code, head));
        paths.filter_map(|path| resolve(&path, &module, prefix, &files)).filter(|to| *to != file).collect()
    };
    codes.iter().map(|(file, code)| (*file, imported(file, code))).collect()
}

fn module(file: &str) -> Vec<&str> {
    file.split('/').filter(|part| !["mod", "lib"].contains(part)).collect()
}

/// Returns the file that `path` refers to when it is used in the module `from`.
fn resolve<'s>(path: &[&str], from: &[&'s str], prefix: &[&str], files: &Files<'s>) -> Option<&'s str> {
    let ups = path.iter().take_while(|word| **word == "super").count();
    let (mut module, rest) = match path[0] {
        "crate" => (Vec::new(), path[1..].strip_prefix(prefix)?),
        "self" => (from.to_vec(), &path[1..]),
        _ => (from[..from.len().checked_sub(ups)?].to_vec(), &path[ups..]),
    };
    let mut file = *files.get(&module)?;
    for word in rest {
        let Some((deeper, to)) = files.iter().find(|(of, _)| of.split_last() == Some((word, &module[..]))) else {
            break;
        };
        module = deeper.clone();
        file = to;
    }
    Some(file)
}

/// Returns the paths that begin with `head`. For example, `super::{log::Log, types}` gives `super log Log` and `super types`.
fn paths<'c>(code: &'c str, head: &str) -> Vec<Vec<&'c str>> {
    let begins = |at: &usize| code[*at..].strip_prefix(head).is_some_and(|rest| rest.starts_with("::"));
    let mut found = Vec::new();
    for at in uses(code, head).filter(|at| begins(at) && !code[..*at].ends_with(':')).collect::<Vec<_>>() {
        branch(&code[at..], &mut Vec::new(), &mut found);
    }
    found
}

/// Adds the paths at the beginning of a text. Returns what follows them.
fn branch<'c>(mut text: &'c str, before: &mut Vec<&'c str>, found: &mut Vec<Vec<&'c str>>) -> &'c str {
    let depth = before.len();
    loop {
        let next = word(text);
        before.push(next);
        text = &text[next.len()..];
        let Some(rest) = text.strip_prefix("::").filter(|_| !next.is_empty()) else { break };
        let Some(mut group) = rest.strip_prefix('{') else {
            text = rest;
            continue;
        };
        while !group.is_empty() && !group.starts_with('}') {
            let rest = branch(group.trim_start(), before, found);
            // Skip an `as` clause.
            let end = rest.find([',', '}']).unwrap_or(rest.len());
            group = rest[end..].trim_start_matches(',').trim_start();
        }
        before.truncate(depth);
        return group.strip_prefix('}').unwrap_or(group);
    }
    found.push(before.clone());
    before.truncate(depth);
    text
}

/// Returns the files of one import cycle, if there is any.
pub fn cycle<'s>(mut files: BTreeMap<&'s str, BTreeSet<&'s str>>) -> Option<Vec<&'s str>> {
    // A file that imports none of the remaining files is not part of a cycle.
    let lowest = |files: &BTreeMap<&'s str, BTreeSet<&'s str>>| {
        files.iter().find(|(_, to)| to.iter().all(|to| !files.contains_key(to))).map(|(file, _)| *file)
    };
    while let Some(file) = lowest(&files) {
        files.remove(file);
    }
    let mut chain = vec![*files.keys().next()?];
    loop {
        let next = *files[chain[chain.len() - 1]]
            .iter()
            .find(|to| files.contains_key(*to))
            .expect("each remaining file imports another");
        if let Some(first) = chain.iter().position(|file| *file == next) {
            return Some(chain.split_off(first));
        }
        chain.push(next);
    }
}
