//! Draws the comparison as a bar chart in SVG.

use super::generator::{Sample, Workload};

const WIDTH: usize = 780;
const TITLE_HEIGHT: usize = 66;
const ROW_HEIGHT: usize = 94;
const BAR_HEIGHT: usize = 18;
const BARS_LEFT: f64 = 150.0;
const LONGEST_BAR: f64 = 380.0;
const TITLE: &str = "Acknowledged messages a second, with three nodes";
/// The name and the colour of each system's bars.
const SYSTEMS: [(&str, &str); 4] = [
    ("Plainsong", "#0f6b78"),
    ("Prosody, one node", "#c98a2b"),
    ("Redis, delivering", "#7d8791"),
    ("Redis, only storing", "#c3c9cf"),
];

/// Draws a group of bars for each workload, all on one scale. `samples` are in the order of [`SYSTEMS`].
pub fn draw(build: &str, workloads: &[Workload], samples: [Vec<Sample>; 4]) -> String {
    let highest = samples.iter().flatten().map(|sample| sample.rate).fold(1.0, f64::max);
    let height = TITLE_HEIGHT + workloads.len() * ROW_HEIGHT;
    let build = build.replace('&', "&amp;").replace('<', "&lt;");
    let mut parts = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">"#
        ),
        format!(r#"<title>{TITLE}</title><rect width="100%" height="100%" fill="white"/>"#),
        format!(r#"<text x="12" y="26" font-size="15" font-weight="bold">{TITLE}</text>"#),
        format!(r#"<text x="12" y="46">Plainsong: {build}. In brackets: its rate divided by the other's.</text>"#),
    ];
    for (row, workload) in workloads.iter().enumerate() {
        let top = |line: usize| TITLE_HEIGHT + row * ROW_HEIGHT + line * (BAR_HEIGHT + 2);
        let baseline = |line: usize| top(line) + BAR_HEIGHT - 4;
        let plural = if workload.connections == 1 { "" } else { "s" };
        let labels =
            [format!("{} in flight on", workload.in_flight), format!("{} connection{plural}", workload.connections)];
        for (line, label) in labels.iter().enumerate() {
            parts.push(format!(r#"<text x="12" y="{}">{label}</text>"#, baseline(line)));
        }
        for (line, (name, colour)) in SYSTEMS.into_iter().enumerate() {
            let rate = samples[line][row].rate;
            let ratio = if line == 0 { String::new() } else { format!(" ({:.2}×)", samples[0][row].rate / rate) };
            let length = rate / highest * LONGEST_BAR;
            parts.push(format!(
                r#"<rect x="{BARS_LEFT}" y="{}" width="{length:.0}" height="{BAR_HEIGHT}" fill="{colour}"/>"#,
                top(line)
            ));
            let left = BARS_LEFT + length + 6.0;
            parts.push(format!(r#"<text x="{left:.0}" y="{}">{name} {rate:.0}{ratio}</text>"#, baseline(line)));
        }
    }
    parts.join("\n") + "\n</svg>\n"
}
