//! Checks that the layers of `chat` depend on each other in one direction.

use crate::imports::{after, word};
use crate::source::{Source, uses};

/// The top-level modules of each layer, from the bottom up.
const LAYERS: [&[&str]; 5] = [
    &["features", "fnv", "grammar", "limits", "storage", "types"],
    &["core"],
    &["pager"],
    &["requests"],
    &["dispatch"],
];

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|modules| modules.contains(&module))
}

/// Returns the path of a file's module in `chat`, or `None` for the crate's root and for other files.
fn module_of(source: &Source) -> Option<Vec<&str>> {
    let path = source.path.strip_prefix("chat/src/")?.strip_suffix(".rs").filter(|path| *path != "lib")?;
    Some(path.split('/').filter(|part| *part != "mod").collect())
}

pub fn wrong_imports(source: &Source) -> Vec<String> {
    let Some(module) = module_of(source) else { return Vec::new() };
    let Some(own) = layer_of(module[0]) else {
        return vec![format!("{}: `{}` has no layer in tests/tidy/layers.rs", source.path, module[0])];
    };
    let to_root = "super::".repeat(module.len());
    let code = source.production();
    let judge = |(at, name): (usize, &str)| match layer_of(name) {
        None => Some(format!("{}: import `{name}` from its layer, and not from the crate's root", source.at(at))),
        Some(layer) => (layer > own).then(|| format!("{}: `{}` must not know `{name}`", source.at(at), module[0])),
    };
    after(code, "crate::").into_iter().chain(after(code, &to_root)).filter_map(judge).collect()
}

/// Every layer adds methods to the context of an entry, and a call of one needs no import.
pub fn wrong_calls(sources: &[Source]) -> Vec<String> {
    let layered = Vec::from_iter(sources.iter().filter_map(|source| Some((layer_of(module_of(source)?[0])?, source))));
    let mut failures = Vec::new();
    for (layer, source) in &layered {
        for method in methods_of_context(source.production()) {
            for (_, lower) in layered.iter().filter(|(other, _)| other < layer) {
                for call in [format!("entry.{method}("), format!("self.{method}(")] {
                    let report = |at| format!("{}: `{method}` is of a higher layer: {}", lower.at(at), source.path);
                    failures.extend(uses(lower.production(), &call).map(report));
                }
            }
        }
    }
    failures
}

fn methods_of_context(code: &str) -> impl Iterator<Item = &str> {
    let blocks = code.split("\nimpl ApplyContext<'_> {").skip(1).filter_map(|rest| rest.split("\n}").next());
    blocks.flat_map(|block| uses(block, "fn ").map(|at| word(&block[at + "fn ".len()..])))
}
