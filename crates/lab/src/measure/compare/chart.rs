//! Draws the comparison as a bar chart in SVG.

use super::generator::{Sample, Workload};

const WIDTH: usize = 720;
const TITLE_HEIGHT: usize = 48;
const ROW_HEIGHT: usize = 54;
const BAR_HEIGHT: usize = 18;
const BARS_LEFT: f64 = 150.0;
const LONGEST_BAR: f64 = 380.0;
const TITLE: &str = "Acknowledged messages a second, with three nodes";

/// Draws a pair of bars for each workload, all on one scale.
pub fn draw(workloads: &[Workload], plainsong: &[Sample], redis: &[Sample]) -> String {
    let highest = plainsong.iter().chain(redis).map(|sample| sample.rate).fold(1.0, f64::max);
    let height = TITLE_HEIGHT + workloads.len() * ROW_HEIGHT;
    let mut parts = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">"#
        ),
        format!(r#"<title>{TITLE}</title><rect width="100%" height="100%" fill="white"/>"#),
        format!(r#"<text x="12" y="26" font-size="15" font-weight="bold">{TITLE}</text>"#),
    ];
    for (row, ((workload, ours), theirs)) in workloads.iter().zip(plainsong).zip(redis).enumerate() {
        let plural = if workload.connections == 1 { "" } else { "s" };
        let labels =
            [format!("{} in flight on", workload.in_flight), format!("{} connection{plural}", workload.connections)];
        let bars = [
            (ours.rate, "#0f6b78", format!("Plainsong {:.0} ({:.2}×)", ours.rate, ours.rate / theirs.rate)),
            (theirs.rate, "#a5adb5", format!("Redis {:.0}", theirs.rate)),
        ];
        for (line, (label, (rate, colour, caption))) in labels.iter().zip(bars).enumerate() {
            let top = TITLE_HEIGHT + row * ROW_HEIGHT + line * (BAR_HEIGHT + 2);
            let baseline = top + BAR_HEIGHT - 4;
            let length = rate / highest * LONGEST_BAR;
            parts.push(format!(r#"<text x="12" y="{baseline}">{label}</text>"#));
            parts.push(format!(
                r#"<rect x="{BARS_LEFT}" y="{top}" width="{length:.0}" height="{BAR_HEIGHT}" fill="{colour}"/>"#
            ));
            parts.push(format!(r#"<text x="{:.0}" y="{baseline}">{caption}</text>"#, BARS_LEFT + length + 6.0));
        }
    }
    parts.join("\n") + "\n</svg>\n"
}
