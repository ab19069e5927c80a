//! Tells the operator what a deletion or an erasure does to incidents, heartbeats and rotations.

use std::collections::BTreeMap;

use chat::{AccountId, ImpactKind, ImpactSearch, PagingImpact, PlannedRemoval};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::operator::client::ask_any;
use plainsong_command::{Failure, block_on, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;
use plainsong_server::text::LINE_SEPARATOR;

/// The maximum number of impacts of one kind that are listed. The others are counted.
const LISTED_MAX: usize = 20;
/// The maximum number of requests for one report. Each covers at least one room.
const STEPS_MAX: usize = 100_000;

/// The impacts of one kind.
#[derive(Debug, Default, PartialEq, Eq)]
struct Group {
    listed: Vec<PagingImpact>,
    count: usize,
}

/// The impacts of a removal. The default says that they are unknown.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ImpactReport {
    groups: BTreeMap<ImpactKind, Group>,
    is_complete: bool,
}

impl ImpactReport {
    /// Asks the members. If none can answer, the report is incomplete, which must not prevent the removal.
    pub(super) fn fetch(operator: &OperatorArgs, config: &Config, removal: &PlannedRemoval) -> Result<Self, Failure> {
        let access = operator.access(config)?;
        let contacts = operator.contacts(config);
        let mut report = Self::default();
        let mut after = AccountId(0);
        for _ in 0..STEPS_MAX {
            let request = OperatorRequest::PagingImpact(ImpactSearch { removal: removal.clone(), after });
            let Ok(answered) = block_on(ask_any(&contacts, &access, &request))? else { break };
            let Some(OperatorReply::PagingImpact(found)) = answered.answer.reply else { break };
            for impact in found.impacts {
                report.add(impact);
            }
            report.is_complete = found.next.is_none();
            let Some(next) = found.next else { break };
            after = next;
        }
        Ok(report)
    }

    fn add(&mut self, impact: PagingImpact) {
        let group = self.groups.entry(impact.kind).or_default();
        group.count += 1;
        if group.listed.len() < LISTED_MAX {
            group.listed.push(impact);
        }
    }

    pub(super) fn print(&self) {
        for line in self.lines() {
            output::print_stderr(&line);
        }
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (kind, Group { listed, count }) in &self.groups {
            lines.push(heading(*kind, *count));
            for PagingImpact { room, subject, .. } in listed {
                lines.push(output::column(format!("  {room}  {}", subject.replace(LINE_SEPARATOR, " / ")).trim_end()));
            }
            if *count > listed.len() {
                lines.push(format!("  and {} more", count - listed.len()));
            }
        }
        if !self.is_complete {
            lines.push(
                "warning: cannot tell which incidents and heartbeats this ends: the replicas cannot answer now"
                    .to_owned(),
            );
        }
        lines
    }
}

fn heading(kind: ImpactKind, count: usize) -> String {
    let plural = if count == 1 { "" } else { "s" };
    match kind {
        ImpactKind::IncidentEnds => {
            format!("this ends {count} unresolved incident{plural}, which will page nobody any more:")
        }
        ImpactKind::HeartbeatEnds => {
            format!("this ends {count} heartbeat{plural}, so a missed report will page nobody:")
        }
        ImpactKind::IncidentLosesSender => {
            format!("a member will have to resolve {count} incident{plural} that the account triggered:")
        }
        ImpactKind::HeartbeatLosesReporter => {
            format!("{count} heartbeat{plural} will be missed unless another account sends the reports:")
        }
        ImpactKind::RotationLosesMember => format!("the account drops out of {count} on-call rotation{plural}:"),
        ImpactKind::RoomLosesLastMember => format!("{count} room{plural} will have no member left to page:"),
    }
}

/// Prints the impacts of a removal, and then asks the operator `question`.
pub(super) fn confirm(
    operator: &OperatorArgs,
    config: &Config,
    removal: &PlannedRemoval,
    question: &str,
) -> Result<(), Failure> {
    let shown = ImpactReport::fetch(operator, config, removal)?;
    shown.print();
    operator.confirm_with(question)?;
    if operator.is_asked() && shown.is_complete {
        let current = ImpactReport::fetch(operator, config, removal)?;
        if current != shown && !current.groups.is_empty() {
            output::print_stderr("the list has changed while you were deciding");
            current.print();
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_escapes_texts_and_says_if_it_is_incomplete() {
        let mut report = ImpactReport::default();
        report.add(PagingImpact::parse("impact|incident|#ops|52: a|b\u{2028}c\u{202e}").expect("an impact"));
        let lines = report.lines();
        assert_eq!(lines[1], r"  #ops  52: a|b / c\u{202e}");
        assert!(lines[2].starts_with("warning: cannot tell which incidents"), "{lines:?}");
    }
}
