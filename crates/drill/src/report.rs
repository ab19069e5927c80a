//! The result of a drill, and the line in which it is printed.

use std::fmt;
use std::time::Duration;

use super::judge::Verdict;

/// The maximum number of gaps that are listed individually. Of more, only the median and the worst are shown.
const GAPS_SHOWN_MAX: usize = 12;

/// The result of a drill.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The drill's name.
    pub name: String,
    /// What became of the messages, as the clients saw it.
    pub verdict: Verdict,
    /// For each fault, the longest time between two acknowledgements until the next fault, or `None` if no acknowledgement came.
    pub gaps: Vec<Option<Duration>>,
    /// Further measurements and observations, each as a name and a value.
    pub facts: Vec<(String, String)>,
    /// Descriptions of the drill's failed assertions, other than those on `verdict` and `gaps`. It is empty if the drill passes.
    pub broken: Vec<String>,
}

impl Report {
    /// Returns whether the drill passed: no message was lost, duplicated or reordered, writes resumed after each fault, and no other
    /// assertion failed.
    pub fn passes(&self) -> bool {
        let got_through = !self.gaps.is_empty() && self.gaps.iter().all(Option::is_some);
        self.verdict.passes() && got_through && self.broken.is_empty()
    }

    /// Returns the names and values that follow `pass` or `fail` when the report is printed as one line, in order.
    pub fn fields(&self) -> Vec<(String, String)> {
        let Verdict { sent, acked, lost, doubled, reordered, unexpected } = self.verdict;
        let gap = |gap: &Option<Duration>| gap.map_or("never".to_owned(), |gap| gap.as_millis().to_string());
        let gaps = match self.gaps.len() {
            0..=GAPS_SHOWN_MAX => self.gaps.iter().map(gap).collect::<Vec<_>>().join(","),
            _ => {
                let mut sorted = self.gaps.clone();
                sorted.sort_by_key(|gap| gap.unwrap_or(Duration::MAX));
                let worst = sorted.last().map_or_else(String::new, &gap);
                format!("{} (median), {worst} (worst)", gap(&sorted[sorted.len() / 2]))
            }
        };
        let counts = [("sent", sent), ("acked", acked), ("lost", lost), ("doubled", doubled), ("reordered", reordered)];
        let mut fields = counts.map(|(name, count)| (name.to_owned(), count.to_string())).to_vec();
        fields.push(("gap_ms".to_owned(), gaps));
        fields.push(("unexpected".to_owned(), unexpected.to_string()));
        fields.extend(self.facts.iter().cloned());
        fields.extend(self.broken.iter().map(|why| ("why".to_owned(), as_field(why))));
        fields
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = if self.passes() { "pass" } else { "fail" };
        write!(f, "drill|{}|{word}", self.name)?;
        self.fields().iter().try_for_each(|(name, value)| write!(f, "|{name}={value}"))
    }
}

/// Replaces `|` and collapses white space, so that a text fits into one field of one line.
pub fn as_field(text: &str) -> String {
    text.replace('|', "/").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clean() -> Report {
        Report {
            name: "kill_leader".to_owned(),
            verdict: Verdict { sent: 400, acked: 400, ..Verdict::default() },
            gaps: [41, 38].map(|ms| Some(Duration::from_millis(ms))).into(),
            ..Report::default()
        }
    }

    #[test]
    fn prints_the_verdict_line() {
        let mut report = clean();
        report.facts.push(("recovered_ms".to_owned(), "310".to_owned()));
        assert_eq!(
            report.to_string(),
            "drill|kill_leader|pass|sent=400|acked=400|lost=0|doubled=0|reordered=0|gap_ms=41,38|unexpected=0\
             |recovered_ms=310"
        );
    }

    #[test]
    fn a_report_fails_on_a_loss_an_endless_or_missing_gap_or_a_broken_promise() {
        let mut lost = clean();
        lost.verdict.lost = 1;
        let mut stuck = clean();
        stuck.gaps.push(None);
        let mut tame = clean();
        tame.gaps.clear();
        let mut stale = clean();
        stale.broken.push("a read was\nstale: |old|".to_owned());
        for report in [&lost, &stuck, &tame, &stale] {
            assert!(report.to_string().starts_with("drill|kill_leader|fail|"), "{report}");
        }
        assert!(stuck.to_string().contains("|gap_ms=41,38,never|"));
        let mut many = clean();
        many.gaps = (1..=15).map(|ms| Some(Duration::from_millis(ms))).collect();
        assert!(many.to_string().contains("|gap_ms=8 (median), 15 (worst)|"), "{many}");
        many.gaps[0] = None;
        assert!(many.to_string().contains("|gap_ms=9 (median), never (worst)|"), "{many}");
        assert!(stale.to_string().ends_with("|why=a read was stale: /old/"), "{stale}");
    }
}
