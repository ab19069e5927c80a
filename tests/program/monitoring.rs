//! The example files for Prometheus and Grafana: they are valid, each alert fires in its situation alone, and every metric exists.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/monitoring");
/// The source with the names of all metrics.
const METRICS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/server/src/http/metrics.rs");

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).expect("the repository has this file")
}

/// Runs a program in the folder of the examples. It must succeed.
fn checks(program: &str, words: &[&str]) {
    let output = Command::new(program).args(words).current_dir(FOLDER).output();
    let output = output.unwrap_or_else(|error| panic!("{program}: {error}; run .ci/packages"));
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{program} {words:?}: {}", String::from_utf8_lossy(&said));
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn the_configs_are_valid() {
    checks("promtool", &["check", "config", "prometheus.yml"]);
    checks("amtool", &["check-config", "alertmanager.yml"]);
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn alerts_that_the_cluster_cannot_page_about_go_to_another_receiver() {
    for label in ["alertname=PlainsongDoesNotServe", "alertname=PlainsongPagingBroken"] {
        checks(
            "amtool",
            &["config", "routes", "test", "--config.file=alertmanager.yml", "--verify.receivers=mail", label],
        );
    }
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn each_alert_fires_only_in_its_situation() {
    checks("promtool", &["test", "rules", "outages.test.yml", "links.test.yml", "alerts.test.yml"]);
}

/// The queries of the dashboard.
fn expressions(part: &Value) -> Vec<&str> {
    match part {
        Value::Object(fields) => {
            let own = fields.get("expr").and_then(Value::as_str);
            own.into_iter().chain(fields.values().flat_map(expressions)).collect()
        }
        Value::Array(parts) => parts.iter().flat_map(expressions).collect(),
        _ => Vec::new(),
    }
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn the_queries_of_the_dashboard_are_valid() {
    let dashboard = read(Path::new(FOLDER).join("dashboard.json"));
    let dashboard: Value = serde_json::from_str(&dashboard).expect("it is JSON");
    let expressions = expressions(&dashboard);
    assert!(expressions.len() > 10, "{expressions:?}");
    // As rules, `promtool` reads them. Grafana replaces `$__rate_interval`, and `$job` is part of a string.
    let rule = |expression: &&str| format!("{{ record: a, expr: {expression:?} }}").replace("$__rate_interval", "1m");
    let rules: Vec<String> = expressions.iter().map(rule).collect();
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(file.path(), format!("groups: [{{ name: a, rules: [{}] }}]", rules.join(", "))).expect("written");
    checks("promtool", &["check", "rules", "--lint=none", file.path().to_str().expect("UTF-8")]);
}

/// Then no replica has metrics, and an empty panel looks like a mistake in the monitoring.
#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn the_dashboard_shows_that_all_replicas_are_down() {
    let dashboard: Value = serde_json::from_str(&read(Path::new(FOLDER).join("dashboard.json"))).expect("it is JSON");
    let panels = dashboard["panels"].as_array().expect("it has panels");
    let service = panels.iter().find(|panel| panel["title"] == "Service").expect("it has this panel");
    let test = serde_json::json!({ "tests": [{
        "input_series": [{ "series": "up{job=\"$job\", instance=\"host1\"}", "values": "0" }],
        "promql_expr_test": [{ "expr": expressions(service)[0], "exp_samples": [{ "labels": "{}", "value": 0 }] }],
    }] });
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(file.path(), test.to_string()).expect("written");
    checks("promtool", &["test", "rules", file.path().to_str().expect("UTF-8")]);
}

/// The names of the metrics in a text, without `plainsong_`.
fn metrics(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.filter_map(|word| word.strip_prefix("plainsong_"))
}

#[test]
fn replicas_have_all_metrics_that_the_examples_name() {
    let source = read(METRICS);
    // A counter and a histogram are registered without these ends.
    let is_there = |metric: &str| {
        let names = ["", "_total", "_bucket"].into_iter().filter_map(|end| metric.strip_suffix(end));
        names.into_iter().any(|name| source.contains(&format!("\"{name}\"")))
    };
    for file in ["alerts.yml", "alerts.test.yml", "links.test.yml", "outages.test.yml", "dashboard.json"] {
        let text = read(Path::new(FOLDER).join(file));
        let unknown: Vec<&str> = metrics(&text).filter(|metric| !is_there(metric)).collect();
        assert!(unknown.is_empty() && metrics(&text).next().is_some(), "{file}: {METRICS} does not have {unknown:?}");
    }
}
