//! The commands `ONCALL` and `MAINTENANCE`.

use chat::DataLine;

use super::incidents::until_in_utc;
use super::{Dialog, ReplyResult, room_name};

impl Dialog {
    /// Shows who is on call in the room `typed`, and its holds. A `duration` first starts or ends maintenance.
    pub(super) async fn show_schedule(&mut self, command: &str, typed: &str, duration: &str) {
        if let Err(last) = self.try_show_schedule(typed, duration).await {
            self.refuse_paging(command, typed, &last);
        }
    }

    async fn try_show_schedule(&mut self, typed: &str, duration: &str) -> ReplyResult<()> {
        let room = room_name(typed)?;
        if !duration.is_empty() {
            let duration = duration.to_ascii_lowercase();
            self.change(format!("maintenance|{room}|{}", if duration == "off" { "0" } else { &duration })).await?;
        }
        let reply = self.ask(format!("oncall|{room}")).await?;
        let mut order = Vec::new();
        let mut parts = Vec::new();
        let mut held_by_hours = "pages";
        for line in reply.data_lines() {
            match line {
                DataLine::OnCall { name, .. } => order.push(name),
                DataLine::Maintenance { by, until } => {
                    parts.push(format!("maintenance by {by} {}", until_in_utc(until)))
                }
                DataLine::Hours { hours, .. } => parts.push(format!("paging hours: {hours}")),
                DataLine::HoursFor { scope } => {
                    held_by_hours = scope;
                    parts.push(format!("paging hours hold only {scope}"));
                }
                DataLine::Hold { reason, until } => {
                    let held = if reason == chat::pager::HoldReason::Hours.as_str() { held_by_hours } else { "pages" };
                    parts.push(format!("{held} are held {}", until_in_utc(until)));
                }
                _ => {}
            }
        }
        // The names come last, because a long line is cut.
        parts.push(match order[..] {
            [] => format!("nobody is on call in {room}"),
            _ => format!("on call in {room}: {}", order.join(", then ")),
        });
        self.send_paging_notice(room.as_str(), self.date(), &parts.join("; "));
        Ok(())
    }
}
