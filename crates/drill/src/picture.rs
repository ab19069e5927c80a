//! Draws a drill as a chart: how long each acknowledgement took, over time, with the faults marked and the verdict below.
//!
//! A pure function from a [`Timeline`] to SVG text. Mid-tones on no background, so that it reads on white and on black.

use std::fmt::Write as _;
use std::time::Duration;

use super::report::Report;

/// Whether a mark on the timeline is a fault or a repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkKind {
    /// A fault was injected.
    Hit,
    /// A fault was repaired.
    Heal,
}

/// A fault or a repair on a drill's timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    /// When the fault or repair happened, measured from when the drill began to send messages.
    pub at: Duration,
    /// Whether this is a fault or a repair.
    pub kind: MarkKind,
    /// A short description of the fault or repair.
    pub label: String,
}

/// One acknowledged request: when it was first tried, and how long it took.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Point {
    /// When the request was first tried, measured from when the drill began to send messages.
    pub at: Duration,
    /// How long it took until the request was answered with `ok`.
    pub took: Duration,
}

/// The acknowledgements, faults and repairs of a drill over time.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The acknowledged requests, in chronological order.
    pub points: Vec<Point>,
    /// The faults and repairs, in chronological order.
    pub marks: Vec<Mark>,
}

const WIDTH: f64 = 960.0;
const LEFT: f64 = 64.0;
const RIGHT: f64 = WIDTH - 16.0;
const LINE: f64 = 16.0;
/// The number of rows above the plot over which the labels of marks rotate. With more than `LABELS_MAX` marks, none has a label.
const LABEL_LINES: usize = 4;
const LABELS_MAX: usize = 60;
const TOP: f64 = 40.0 + LINE * LABEL_LINES as f64;
const BOTTOM: f64 = TOP + 280.0;
/// The maximum number of characters in a line of the verdict below the plot.
const LINE_CHARACTERS: usize = 130;

const GREY: &str = "#808080";
const BLUE: &str = "#3d85c6";
const RED: &str = "#d9534f";
const GREEN: &str = "#3a9d5d";

/// Renders a drill's timeline and report as an SVG document.
pub fn svg(report: &Report, timeline: &Timeline) -> String {
    let Timeline { points, marks } = timeline;
    let ends = points.iter().map(|point| point.at + point.took).chain(marks.iter().map(|mark| mark.at));
    let seconds = ends.max().unwrap_or_default().as_secs_f64().max(0.001);
    let x = |at: Duration| LEFT + (RIGHT - LEFT) * at.as_secs_f64() / seconds;
    // In powers of ten of milliseconds.
    let power = |took: Duration| (took.as_secs_f64() * 1000.0).max(0.01).log10();
    let low = points.iter().map(|point| power(point.took)).fold(0.0, f64::min).floor();
    let high = points.iter().map(|point| power(point.took)).fold(low + 1.0, f64::max).ceil();
    let y = |power: f64| BOTTOM - (BOTTOM - TOP) * (power - low) / (high - low);

    let mut out = String::new();
    let mut text = |x: f64, y: f64, style: &str, text: &str| {
        let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        writeln!(out, "<text x=\"{x:.1}\" y=\"{y:.1}\" {style}>{text}</text>").expect("a String takes any text");
    };
    let (verdict, colour) = if report.passes() { ("pass", GREEN) } else { ("fail", RED) };
    text(LEFT, 24.0, "font-size=\"16\" font-weight=\"bold\"", &report.name);
    text(LEFT - 6.0, 24.0, &format!("fill=\"{colour}\" font-weight=\"bold\" text-anchor=\"end\""), verdict);
    text(RIGHT, 24.0, "text-anchor=\"end\"", "each dot or bar: one message, from its first try to its ok");
    let mut grid = String::new();
    for power in low as i32..=high as i32 {
        let y = y(power.into());
        text(LEFT - 6.0, y + 4.0, "text-anchor=\"end\"", &format!("{} ms", 10_f64.powi(power)));
        write!(grid, "M{LEFT} {y:.1}H{RIGHT}").expect("a String takes any text");
    }
    // Between two and twenty steps.
    let step = 10_f64.powf(seconds.log10().floor()) / 2.0;
    for n in 0..=(seconds / step) as u32 {
        let second = (f64::from(n) * step * 1e4).round() / 1e4;
        let x = x(Duration::from_secs_f64(second));
        text(x, BOTTOM + 18.0, "text-anchor=\"middle\"", &format!("{second} s"));
        write!(grid, "M{x:.1} {BOTTOM}v4").expect("a String takes any text");
    }
    let mut hits = String::new();
    let mut heals = String::new();
    for (n, mark) in marks.iter().enumerate() {
        let x = x(mark.at);
        let y = 40.0 + LINE * (n % LABEL_LINES) as f64;
        let (colour, path) = if mark.kind == MarkKind::Hit { (RED, &mut hits) } else { (GREEN, &mut heals) };
        write!(path, "M{x:.1} {y:.1}V{BOTTOM}").expect("a String takes any text");
        let (x, anchor) = if x > WIDTH * 0.75 { (x - 4.0, "end") } else { (x + 4.0, "start") };
        if marks.len() <= LABELS_MAX {
            text(x, y + 10.0, &format!("fill=\"{colour}\" text-anchor=\"{anchor}\""), &mark.label);
        }
    }
    let mut verdict = vec![String::new()];
    for (name, value) in report.fields() {
        let field = format!("{name} {value:.LINE_CHARACTERS$}    ");
        if verdict[verdict.len() - 1].len() + field.len() > LINE_CHARACTERS {
            verdict.push(String::new());
        }
        verdict.last_mut().expect("there is a first line").push_str(&field);
    }
    let mut bottom = BOTTOM + 30.0;
    for line in verdict {
        bottom += LINE;
        text(LEFT, bottom, "xml:space=\"preserve\"", &line);
    }
    // Each from its first try to its ok: a dot where that is short, else a bar.
    let bar = |point: &Point| {
        let from = x(point.at);
        let to = x(point.at + point.took);
        format!("M{from:.1} {:.1}H{to:.1}", y(power(point.took)))
    };
    let bars: String = points.iter().map(bar).collect();
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" width=\"{WIDTH}\" height=\"{height}\" \
         font-family=\"DejaVu Sans, Verdana, sans-serif\" font-size=\"12\" fill=\"{GREY}\">\n{out}\
         <path d=\"{grid}\" stroke=\"{GREY}\" stroke-opacity=\".3\"/>\n\
         <path d=\"{hits}\" stroke=\"{RED}\"/>\n<path d=\"{heals}\" stroke=\"{GREEN}\" stroke-dasharray=\"4 3\"/>\n\
         <path d=\"{bars}\" stroke=\"{BLUE}\" stroke-opacity=\".7\" stroke-width=\"3\" stroke-linecap=\"round\"/>\n</svg>\n",
        height = bottom + LINE
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::Verdict;

    #[test]
    fn the_picture_shows_every_request_fault_and_field() {
        let at = Duration::from_millis;
        let report = Report {
            name: "kill_leader".to_owned(),
            verdict: Verdict { sent: 2, acked: 2, ..Verdict::default() },
            gaps: vec![Some(at(40))],
            ..Report::default()
        };
        let points = vec![Point { at: at(0), took: at(1) }, Point { at: at(500), took: at(100) }];
        let marks = vec![Mark { at: at(500), kind: MarkKind::Hit, label: "kill -9 <1>".to_owned() }];
        let text = svg(&report, &Timeline { points, marks });
        // A dot at the bottom left, and a bar at the top over the last sixth.
        for expected in ["M64.0 384.0H65.5M797.3 104.0H944.0", "kill -9 &lt;1&gt;", ">pass<", "gap_ms 40 ", ">0.5 s<"] {
            assert!(text.contains(expected), "{expected} is not in {text}");
        }
    }

    #[test]
    fn a_drill_without_any_acknowledgement_is_drawn_too() {
        let text = svg(&Report::default(), &Timeline::default());
        assert!(text.contains(">fail<") && !text.contains("NaN") && !text.contains("inf"), "{text}");
    }
}
