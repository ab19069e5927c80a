//! Turns an event of GitHub, Gitea or Forgejo into one line with one link.
//!
//! ```text
//! acme/shop: anna merged pull request #12: Round prices https://github.example/acme/shop/pull/12
//! ```
//!
//! Most events would only be noise, so all that are not named here are ignored. Gitea and Forgejo send GitHub's header and most of its
//! fields.

use chat::Reading;
use chat::pager::shorten;
use serde_json::Value;

use super::notification::Notification;
use super::values::{first_text, merge_fields, text_at};
use crate::http::posts::monitor::Fingerprint;
use crate::text::LINE_SEPARATOR;

/// The length of a title, or of the first line of a commit's message.
const TITLE_BYTES_MAX: usize = 200;
/// The places that tell an event from an earlier one with the same line. The header `X-GitHub-Delivery` differs between copies.
const OCCURRENCE: [&str; 9] = [
    "/before",
    "/after",
    "/pull_request/updated_at",
    "/issue/updated_at",
    "/review/id",
    "/review/content",
    "/release/id",
    "/workflow_run/run_attempt",
    "/run/stopped",
];
/// How the title of a draft begins in Gitea and Forgejo.
const DRAFT_PREFIXES: [&str; 2] = ["WIP:", "[WIP]"];

/// What has happened, before the repository is put in front of it.
struct Line {
    what: String,
    title: String,
    link: String,
}

struct Event<'a> {
    body: &'a Value,
    /// The parameter `branches`.
    branches: String,
}

/// Reads an event of this `kind`, or says why it cannot be read.
pub fn read(kind: &str, query: &str, text: &str) -> Result<Notification, String> {
    if kind.is_empty() {
        return Err("it lacks the header X-GitHub-Event".to_owned());
    }
    let is_json = text.trim_start().starts_with('{');
    let form = if is_json { None } else { form_urlencoded::parse(text.as_bytes()).find(|(name, _)| name == "payload") };
    let body: Value = serde_json::from_str(form.as_ref().map_or(text, |(_, payload)| payload))
        .map_err(|error| format!("it is not JSON ({error})"))?;
    let event = Event { body: &body, branches: text_at(&merge_fields(query, ""), "/branches") };
    let Some(Line { what, title, link }) = event.describe(kind) else { return Ok(Notification::ignored()) };

    let place = first_text(&body, &["/repository/full_name", "/run/repository/full_name", "/organization/login"]);
    let title = shorten(title.split(LINE_SEPARATOR).next().unwrap_or_default(), TITLE_BYTES_MAX);
    let words = Vec::from_iter([place, what, title].into_iter().filter(|part| !part.is_empty())).join(": ");
    let line = format!("{words} {link}").trim_end().replace(LINE_SEPARATOR, " ");
    let fingerprint = Fingerprint::of(OCCURRENCE.map(|place| text_at(&body, place)).iter().chain([&line]));
    Ok(Notification { fingerprint, is_unique: kind != "ping", ..Notification::of_text(Reading::Message, line) })
}

impl Event<'_> {
    fn text(&self, place: &str) -> String {
        text_at(self.body, place)
    }

    fn is_true(&self, place: &str) -> bool {
        self.body.pointer(place) == Some(&Value::Bool(true))
    }

    fn actor(&self) -> String {
        first_text(self.body, &["/sender/login", "/pusher/login", "/pusher/name"])
    }

    fn describe(&self, kind: &str) -> Option<Line> {
        let pull_request = |verb| Some(self.describe_item("pull_request", verb));
        let is_draft = self.is_true("/pull_request/draft");
        match (kind, self.text("/action").as_str()) {
            ("push", _) => self.describe_push(),
            ("pull_request", "opened") if !is_draft => pull_request("opened"),
            ("pull_request", "ready_for_review") => pull_request("asks for a review of"),
            ("pull_request", "edited") if !is_draft && self.had_draft_title() => pull_request("asks for a review of"),
            ("pull_request", "closed") if self.is_true("/pull_request/merged") => pull_request("merged"),
            ("pull_request", "closed") => pull_request("closed"),
            ("pull_request_review", "submitted") => Some(self.describe_review()),
            ("pull_request_approved", _) => pull_request("approved"),
            ("pull_request_rejected", _) => pull_request("requested changes to"),
            ("pull_request_comment", "reviewed") => pull_request("reviewed"),
            ("issues", action @ ("opened" | "closed")) => Some(self.describe_item("issue", action)),
            ("release", "published") if !self.is_true("/release/draft") => Some(self.describe_release()),
            ("workflow_run", "completed") => self.describe_failed_run(),
            ("action_run_failure", _) => self.describe_forgejo_run(),
            ("ping", _) => Some(Line {
                what: "the webhook is connected".to_owned(),
                title: String::new(),
                link: self.text("/repository/html_url"),
            }),
            _ => None,
        }
    }

    /// Returns whether Gitea's mark of a draft was in the title before this edit. GitHub has an action of its own for that.
    fn had_draft_title(&self) -> bool {
        let is_marked = |place| DRAFT_PREFIXES.iter().any(|mark| self.text(place).to_uppercase().starts_with(mark));
        is_marked("/changes/title/from") && !is_marked("/pull_request/title")
    }

    /// Describes what was done to the `pull_request` or the `issue`.
    fn describe_item(&self, item: &str, verb: &str) -> Line {
        let field = |name| self.text(&format!("/{item}/{name}"));
        Line {
            what: format!("{} {verb} {} #{}", self.actor(), item.replace('_', " "), field("number")),
            title: field("title"),
            link: field("html_url"),
        }
    }

    fn describe_review(&self) -> Line {
        let verb = match self.text("/review/state").to_lowercase().as_str() {
            "approved" => "approved",
            "changes_requested" => "requested changes to",
            _ => "reviewed",
        };
        let link = first_text(self.body, &["/review/html_url", "/pull_request/html_url"]);
        Line { link, ..self.describe_item("pull_request", verb) }
    }

    fn describe_release(&self) -> Line {
        let tag = self.text("/release/tag_name");
        Line {
            what: format!("{} released {tag}", self.actor()),
            title: Some(self.text("/release/name")).filter(|name| *name != tag).unwrap_or_default(),
            link: self.text("/release/html_url"),
        }
    }

    fn describe_push(&self) -> Option<Line> {
        let reference = self.text("/ref");
        let branch = reference.strip_prefix("refs/heads/").filter(|branch| self.is_watched(branch))?;
        let commits = self.body["commits"].as_array().map_or(0, Vec::len) as u64;
        let verb = if self.is_true("/forced") { "force-pushed" } else { "pushed" };
        // Gitea lists only the newest commits.
        let what = match self.body["total_commits"].as_u64().unwrap_or_default().max(commits) {
            _ if self.is_true("/deleted") => format!("deleted the branch {branch}"),
            0 => format!("{verb} to {branch}"),
            1 => format!("{verb} 1 commit to {branch}"),
            count => format!("{verb} {count} commits to {branch}"),
        };
        // For a new branch, Gitea has only its own address in place of a comparison.
        let comparison = Some(first_text(self.body, &["/compare", "/compare_url"])).filter(|url| !url.ends_with('/'));
        let fallback = || first_text(self.body, &["/head_commit/url", "/repository/html_url"]);
        Some(Line {
            what: format!("{} {what}", self.actor()),
            title: self.text("/head_commit/message"),
            link: comparison.filter(|url| !url.is_empty()).unwrap_or_else(fallback),
        })
    }

    fn describe_failed_run(&self) -> Option<Line> {
        let field = |name| self.text(&format!("/workflow_run/{name}"));
        let branch = field("head_branch");
        // The pull request of a fork can have a branch of the same name.
        let origin = field("head_repository/full_name");
        let is_own = origin.is_empty() || origin == self.text("/repository/full_name");
        let has_failed = ["failure", "timed_out", "startup_failure"].contains(&field("conclusion").as_str());
        let name = first_text(self.body, &["/workflow_run/name", "/workflow/name", "/workflow_run/path"]);
        (has_failed && is_own && self.is_watched(&branch)).then(|| Line {
            what: format!("the workflow {name} failed on {branch}"),
            title: field("display_title"),
            link: field("html_url"),
        })
    }

    /// Forgejo sends this event for every run that has not succeeded.
    fn describe_forgejo_run(&self) -> Option<Line> {
        let field = |name| self.text(&format!("/run/{name}"));
        let branch = field("prettyref");
        let has_failed = !["cancelled", "skipped"].contains(&field("status").as_str());
        (has_failed && !self.is_true("/run/is_fork_pull_request") && self.is_watched(&branch)).then(|| Line {
            what: format!("the workflow {} failed on {branch}", field("workflow_id")),
            title: field("title"),
            link: field("html_url"),
        })
    }

    /// Returns whether the parameter `branches` lists this one, or whether it is the default branch if there is no such parameter.
    fn is_watched(&self, branch: &str) -> bool {
        if self.branches.is_empty() {
            return branch == first_text(self.body, &["/repository/default_branch", "/run/repository/default_branch"]);
        }
        let matches =
            |listed: &str| listed.strip_suffix('*').map_or(listed == branch, |start| branch.starts_with(start));
        self.branches.split(',').map(str::trim).any(matches)
    }
}

#[cfg(test)]
mod tests {
    use chat::KeyPurpose;
    use serde_json::json;

    use super::*;

    fn body(mut fields: Value) -> String {
        fields["repository"] = json!({ "full_name": "a/b", "default_branch": "main", "html_url": "http://repo" });
        fields["sender"] = json!({ "login": "ann" });
        fields.to_string()
    }

    fn line(kind: &str, query: &str, fields: Value) -> String {
        read(kind, query, &body(fields)).expect("it is JSON").messages(KeyPurpose::Post, 1_000).join("\n")
    }

    fn item(action: &str, more: &str) -> Value {
        let item = json!({ "number": 7, "title": "Fix\nit", "html_url": "http://item", more: true });
        let changes = json!({ "title": { "from": more } });
        json!({ "action": action, "pull_request": item, "issue": item, "review": { "state": more }, "changes": changes })
    }

    #[test]
    fn pull_requests_reviews_and_issues_have_one_line() {
        for (kind, action, more, what) in [
            ("pull_request", "opened", "", "opened pull request"),
            ("pull_request", "ready_for_review", "", "asks for a review of pull request"),
            ("pull_request", "edited", "WIP: Fix", "asks for a review of pull request"),
            ("pull_request", "closed", "merged", "merged pull request"),
            ("pull_request", "closed", "", "closed pull request"),
            ("pull_request_review", "submitted", "approved", "approved pull request"),
            ("pull_request_review", "submitted", "changes_requested", "requested changes to pull request"),
            ("pull_request_review", "submitted", "commented", "reviewed pull request"),
            ("pull_request_rejected", "reviewed", "", "requested changes to pull request"),
            ("issues", "opened", "", "opened issue"),
            ("issues", "closed", "", "closed issue"),
        ] {
            assert_eq!(line(kind, "", item(action, more)), format!("a/b: ann {what} #7: Fix http://item"));
        }
        for (kind, action, more) in [
            ("pull_request", "opened", "draft"),
            ("pull_request", "edited", "Fox"),
            ("pull_request", "synchronize", ""),
            ("pull_request_review", "dismissed", ""),
            ("issues", "labeled", ""),
            ("issue_comment", "created", ""),
            ("star", "created", ""),
        ] {
            assert_eq!(line(kind, "", item(action, more)), "", "{kind} {action}");
        }
    }

    #[test]
    fn only_pushes_to_watched_branches_are_posted() {
        let head = json!({ "message": "Fix\n\nWhy" });
        let push = |reference: &str| json!({ "ref": reference, "commits": [{}, {}], "head_commit": head, "compare": "http://diff" });
        assert_eq!(line("push", "", push("refs/heads/main")), "a/b: ann pushed 2 commits to main: Fix http://diff");
        for (query, reference, is_posted) in [
            ("", "refs/heads/topic", false),
            ("", "refs/tags/main", false),
            ("branches=dev,release/*", "refs/heads/release/2", true),
            ("branches=dev,release/*", "refs/heads/dev", true),
            ("branches=dev,release/*", "refs/heads/main", false),
        ] {
            assert_eq!(!line("push", query, push(reference)).is_empty(), is_posted, "{query} {reference}");
        }
        for (flag, what) in [("forced", "force-pushed to main"), ("deleted", "deleted the branch main")] {
            let fields = json!({ "ref": "refs/heads/main", "commits": [], "head_commit": null, flag: true });
            assert_eq!(line("push", "", fields), format!("a/b: ann {what} http://repo"));
        }
    }

    #[test]
    fn releases_pings_and_failed_runs_are_posted() {
        let release =
            json!({ "action": "published", "release": { "tag_name": "v2", "name": "v2", "html_url": "http://v2" } });
        assert_eq!(line("release", "", release), "a/b: ann released v2 http://v2");
        assert_eq!(line("ping", "", json!({})), "a/b: the webhook is connected http://repo");
        let run = |conclusion, branch, origin| {
            let origin = json!({ "full_name": origin });
            let run = json!({
                "name": "CI", "conclusion": conclusion, "head_branch": branch, "head_repository": origin, "html_url": "http://run",
            });
            line("workflow_run", "", json!({ "action": "completed", "workflow_run": run }))
        };
        assert_eq!(run("failure", "main", "a/b"), "a/b: the workflow CI failed on main http://run");
        assert_eq!(
            [run("success", "main", "a/b"), run("failure", "topic", "a/b"), run("failure", "main", "c/b")],
            [""; 3]
        );
    }

    #[test]
    fn a_form_is_a_copy_and_a_later_event_is_not() {
        let closed = |time| body(json!({ "action": "closed", "issue": { "number": 7, "updated_at": time } }));
        let form = form_urlencoded::Serializer::new(String::new()).append_pair("payload", &closed(1)).finish();
        let [first, copy, later] = [closed(1), form, closed(2)].map(|text| read("issues", "", &text).expect("JSON"));
        assert_eq!(first, copy);
        assert_ne!(first.fingerprint, later.fingerprint);
        assert!(read("", "", "{}").is_err() && read("push", "", "payload=x").is_err());
    }

    #[test]
    fn a_failed_run_of_forgejo_is_posted() {
        let run = |status, branch| {
            let repository = json!({ "full_name": "a/b", "default_branch": "main" });
            let run =
                json!({ "status": status, "prettyref": branch, "workflow_id": "ci.yml", "repository": repository });
            read("action_run_failure", "", &json!({ "action": "failure", "run": run }).to_string())
                .expect("it is read")
                .parts
                .concat()
        };
        assert_eq!(run("failure", "main"), "a/b: the workflow ci.yml failed on main");
        assert_eq!(run("cancelled", "main") + &run("failure", "#12"), "");
    }
}
