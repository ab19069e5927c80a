//! `plainsong apply --fetch`: brings the changes that this copy of the config has never seen from the hosts, and keeps its own edits.

use std::collections::BTreeSet;
use std::path::Path;

use chat::comma_separated;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::text::without_mark;
use serde_yaml::{Mapping, Value};

use super::bundle::{Bundle, CONFIG_FILE};
use super::edit;
use super::record::{self, Record};
use super::review::{self, Review};
use super::target::Target;

/// Updates the config `file` and the files beside it from hosts that are inspected.
pub(super) fn run(file: &Path, targets: &mut [Target<'_>], is_dry_run: bool) -> Result<(), Failure> {
    let review = Review::new(file, targets);
    let mut before = Bundle::default();
    targets.iter().for_each(|target| before.overlay(&target.bundle));
    review.spare_renewed_certificates(targets);
    // The host with the latest revision has the last word.
    targets.sort_by_key(|target| target.found.record.as_ref().map(|record| record.revisions.len()));
    let knowledge = &review.knowledge;
    let mut own = knowledge.own.clone().unwrap_or_else(|| Record { items: review.items.clone(), ..Record::default() });
    let mut after = before.clone();
    let mut replaced = BTreeSet::new();
    for target in targets.iter().filter(|target| target.found.has_data && !target.is_source) {
        let (host, files) = (&target.replica.host, &target.found.files);
        let theirs = record::items(files);
        let is_behind = target.found.record.as_ref().is_some_and(|record| knowledge.is_superseded(record));
        // Without a record, nothing shows which differences are edits of this copy.
        let mut keys = match knowledge.own {
            None if !is_behind => record::overwritten(&theirs, &record::items(&target.bundle)),
            _ => review.unseen(target),
        };
        replaced.extend(
            keys.iter().filter(|key| knowledge.own.is_some() && !knowledge.had(key, review.items.get(*key))).cloned(),
        );
        if !is_behind {
            let is_new = |key: &&String| !review.items.contains_key(*key) && !knowledge.had(key, theirs.get(*key));
            let is_certificate = |name: &str| {
                files.certificate_files().iter().any(|other| other == name)
                    && before.config().is_some_and(|config| config.certificate().is_some())
            };
            keys.extend(
                theirs
                    .keys()
                    .filter(|key| record::file_name(key).is_some_and(|name| !is_certificate(name)))
                    .filter(is_new)
                    .cloned(),
            );
        }
        take(&mut after, files, &keys).ok_or_else(|| {
            Failure::new(
                Exit::Config,
                format!("the config on {host} cannot be read: `plainsong check-config` there says why"),
            )
        })?;
        let merged = record::items(&after);
        for key in keys.iter().chain(theirs.keys().filter(|key| !is_behind && theirs.get(*key) == merged.get(*key))) {
            own.items.remove(key);
            own.items.extend(theirs.get(key).map(|value| (key.clone(), value.clone())));
        }
        if let Some(record) = &target.found.record {
            own.learn(record);
        }
    }
    let lines = review::changes(&before, &after);
    output::print(&match &lines[..] {
        [] => "the hosts have no change that this copy lacks\n".to_owned(),
        lines => format!("changes in this copy:\n  {}\n", lines.join("\n  ")),
    })?;
    if is_dry_run {
        return Ok(output::print("dry run: nothing was changed\n")?);
    }
    // `write` keeps no earlier token, but this one may be nowhere else.
    for name in replaced.iter().filter_map(|key| record::file_name(key)) {
        after.insert(&format!("{name}.old"), before.get(name).unwrap_or_default().to_owned());
    }
    let written = after.write(file)?;
    own.write(file)?;
    if !replaced.is_empty() {
        let names = comma_separated(replaced.iter().map(|key| record::file_name(key).unwrap_or(key)));
        output::print_stderr(&format!(
            "warning: this copy had also changed {names}; your version is in the files that end with .old"
        ));
    }
    if !written.is_empty() {
        output::print_advice(&format!("wrote {}\nnext: plainsong apply --dry-run\n", comma_separated(written)))?;
    }
    Ok(())
}

/// Gives the items `keys` of `ours` the values that they have in `theirs`. Returns `None` if a config cannot be parsed. Pure.
fn take(ours: &mut Bundle, theirs: &Bundle, keys: &BTreeSet<String>) -> Option<()> {
    let wanted = theirs.settings()?;
    let (files, settings): (Vec<&String>, Vec<&String>) = keys.iter().partition(|key| record::file_name(key).is_some());
    for name in files.into_iter().filter_map(|key| record::file_name(key)) {
        ours.insert(name, theirs.get(name)?.to_owned());
    }
    if settings.is_empty() {
        return Some(());
    }
    let parse = |bundle: &Bundle| serde_yaml::from_str::<Value>(without_mark(bundle.get(CONFIG_FILE)?)).ok();
    let (mut merged, source) = (parse(ours)?, parse(theirs)?);
    let mut text = ours.get(CONFIG_FILE)?.to_owned();
    for key in settings {
        let path: Vec<&str> = key.split('.').collect();
        copy_value(&mut merged, &source, &path);
        text = edit::set(&text, path[0], &merged[path[0]]).ok()?;
    }
    ours.insert(CONFIG_FILE, text);
    // If this copy has no edits of its own, it gets the comments of the hosts too.
    if ours.settings()?.0 == wanted.0 {
        ours.insert(CONFIG_FILE, theirs.get(CONFIG_FILE)?.to_owned());
    }
    Some(())
}

/// Copies the value at `path` from `source`. A section or a replica that only one side has is copied or removed as a whole.
fn copy_value(target: &mut Value, source: &Value, path: &[&str]) {
    match (target, path) {
        (Value::Mapping(entries), [key, rest @ ..]) if source.is_mapping() || source.is_null() => {
            let entry = entries.entry((*key).into()).or_insert(Value::Null);
            copy_value(entry, &source[key], rest);
            if entry.is_null() || entry.as_mapping().is_some_and(Mapping::is_empty) {
                entries.shift_remove(key);
            }
        }
        (Value::Sequence(replicas), [id, rest @ ..]) => {
            let is_it = |replica: &Value| replica["id"].as_u64() == id.parse().ok();
            match (
                replicas.iter().position(is_it),
                source.as_sequence().and_then(|all| all.iter().find(|one| is_it(one))),
            ) {
                (Some(at), Some(theirs)) => copy_value(&mut replicas[at], theirs, rest),
                (Some(at), None) => drop(replicas.remove(at)),
                (None, theirs) => replicas.extend(theirs.cloned()),
            }
        }
        (target, _) => *target = source.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fetch(ours: &str, theirs: &str, keys: &str) -> String {
        let [mut ours, theirs] = [ours, theirs].map(|text| {
            let mut bundle = Bundle::default();
            bundle.insert(CONFIG_FILE, text.to_owned());
            bundle
        });
        take(&mut ours, &theirs, &keys.split(' ').map(str::to_owned).collect()).expect("both are configs");
        ours.get(CONFIG_FILE).expect("it stays").to_owned()
    }

    #[test]
    fn the_changes_of_the_hosts_are_merged_with_the_edits_of_this_copy() {
        let theirs = "# Paging.\noncall: { rooms: ['#ops'] }\nlimits: { rooms: 5 }\n";
        assert_eq!(fetch("cluster: plainsong\n", theirs, "limits.rooms oncall.rooms"), theirs);
        assert_eq!(
            fetch("# Mine.\nlimits: { list: 7 }\n", theirs, "limits.rooms oncall.rooms"),
            "# Mine.\nlimits:\n  list: 7\n  rooms: 5\n\noncall:\n  rooms: [\"#ops\"]\n"
        );
        let removed =
            fetch("cluster: a\noncall: { pushover: { token_file: t } }\n", "{}", "oncall.pushover.token_file");
        assert_eq!(removed, "cluster: a\n");
    }

    #[test]
    fn replicas_are_merged_by_their_ids() {
        let replica = |id, more| format!("  - {{ id: {id}, host: h, port: 1, internal_port: 2{more} }}\n");
        let ours = format!("replicas:\n{}{}", replica(1, ", irc_port: 3"), replica(2, ""));
        let theirs = format!("replicas:\n{}{}", replica(1, ""), replica(4, ""));
        assert_eq!(
            fetch(&ours, &theirs, "replicas.2.host replicas.2.id replicas.4.host replicas.4.id"),
            format!("replicas:\n{}{}", replica(1, ", irc_port: 3"), replica(4, ""))
        );
    }
}
