//! The replies to `shifts` and `oncall`.

use super::calendar::format_time;
use super::replies::Asker;
use super::roster::{Roster, Shifts};
use super::{Hold, Index, Model, OrRefused, number};

fn or_dash(time: Option<u64>) -> String {
    time.map_or("-".to_owned(), format_time)
}

impl Model {
    fn join_names(&self, accounts: &[u64]) -> String {
        Vec::from_iter(accounts.iter().map(|account| self.name_of(*account))).join(",")
    }

    fn rotation_line(&self, roster: &Roster) -> String {
        let shifts = roster.shifts.as_ref().map_or("|", |shifts| &shifts.text);
        format!("rotation|{}|{shifts}|+|+", self.join_names(&roster.rotation))
    }

    /// Answers `shifts`, whose `args` are the count and a rotation to preview.
    pub(super) fn list_shifts(&self, asker: &Asker, name: &str, args: &[&str], at: Index) -> OrRefused<Vec<String>> {
        let now = self.id_at(at);
        let room = self.room_of_member_at(asker.account, name, now)?;
        let times = self.duty_at(room, now).times_at(&asker.clocks);
        let mut time = asker.first_shift.clamp(*times.start(), *times.end());
        let mut roster = self.paging.roster_at(room, now).clone();
        if let [_, names, shifts @ ..] = args {
            roster.rotation.clear();
            for member in names.split(',') {
                let account = self.account(member, at).ok_or("NO_SUCH_USER")?;
                self.room_of_member_at(account, name, now)?;
                roster.rotation.push(account);
            }
            roster.shifts = Shifts::parse(shifts);
            let turn = roster.turn_at(time);
            roster.rotation.rotate_right(turn);
        }
        let mut turns = roster.rotation.clone();
        turns.rotate_left(roster.turn_at(time));
        turns.retain(|account| self.rooms.was_member_between(room, *account, now, now + 1));
        let mut lines = vec![self.rotation_line(&roster), format!("turns|{}", self.join_names(&turns))];
        let available = self.rooms.available_throughout(room, now, now + 1);
        let mut edges = [roster.absence_edges(&available), roster.target_edges()].concat();
        edges
            .retain(|edge| roster.order_at(edge - 1, &available).first() != roster.order_at(*edge, &available).first());
        for _ in 0..args.first().map_or(10, |count| number(count)) {
            let (from, until) = roster.changes_around(&edges, time);
            let on_call = roster.order_at(time, &available).first().map_or("", |account| self.name_of(*account));
            lines.push(format!("shift|{on_call}|{}|{}", format_time(from.unwrap_or(time)), or_dash(until)));
            let Some(until) = until else { break };
            time = until;
        }
        lines.push(format!("ok|shifts|{name}|{}", lines.len() - 2));
        Ok(lines)
    }

    pub(super) fn list_on_call(&self, me: u64, name: &str, time: u64, now: u64) -> OrRefused<Vec<String>> {
        let room = self.room_of_member_at(me, name, now)?;
        let roster = self.paging.roster_at(room, now);
        let mut lines = vec![self.rotation_line(roster)];
        lines.extend(roster.then.iter().map(|then| format!("then|{}|*", then.after)));
        let available = self.rooms.available_throughout(room, now, now + 1);
        for one in roster.overrides.iter().filter(|one| one.until > time) {
            lines.push(format!(
                "override|{}|{}|{}",
                self.name_of(one.account),
                format_time(one.from),
                format_time(one.until)
            ));
            for absence in
                roster.absences.iter().filter(|absence| absence.account == one.account && absence.id > one.id)
            {
                let (from, until) = (absence.from.max(one.from), absence.until.min(one.until));
                if from.max(time) < until && available.contains(&one.account) {
                    lines.push(format!("override_voided|{}|{}", format_time(from), format_time(until)));
                }
            }
        }
        for account in roster.order_at(time, &available) {
            lines.push(format!(
                "oncall|{}|{}",
                self.name_of(account),
                self.tickets.subscriptions_at(account, now).len()
            ));
        }
        lines.extend(roster.takes_callers.then(|| "callers|anyone".to_owned()));
        let duty = self.duty_at(room, now);
        let mut resumes = time;
        if let Some(maintenance) = duty.maintenance_at(time) {
            resumes = maintenance.until;
            lines.push(format!("maintenance|{}|{}", self.name_of(maintenance.by), format_time(resumes)));
        }
        if let Some(hours) = &duty.hours {
            lines.push(format!("hours|{}|{}", hours.text, format_time(hours.next_change(time))));
            let ends_with_maintenance = duty.holds_only_warnings && resumes != time;
            if !hours.contains(resumes) && !ends_with_maintenance {
                resumes = hours.next_change(resumes);
                // Seen from a past time, maintenance that began later can cover the start of the hours.
                resumes = duty.maintenance_at(resumes).map_or(resumes, |maintenance| maintenance.until);
            }
        }
        lines.extend(duty.holds_only_warnings.then(|| "hours_for|warnings".to_owned()));
        if let Some(hold) = duty.hold_at(time) {
            lines.push(format!(
                "hold|{}|{}",
                if hold == Hold::Hours { "hours" } else { "maintenance" },
                format_time(resumes)
            ));
        }
        let targets = roster.targets.iter().filter(|one| one.available.iter().any(|person| available.contains(person)));
        let (_, own_change) = roster.changes_around(&roster.absence_edges(&available), time);
        let changes = targets.filter_map(|target| target.next_change(time)).chain(own_change);
        lines.push(format!("ok|oncall|{name}|{}", or_dash(changes.min())));
        Ok(lines)
    }
}
