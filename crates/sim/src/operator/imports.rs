//! Small imports into a cluster that is in use. Their batches overlap, come twice and leave gaps, as after lost answers.

use chat::ImportRecord;
use plainsong_replica::wire::operator::{ImportBatch, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;

use super::Purpose;
use crate::world::World;

/// The number of imports in one world.
const IMPORTS_MAX: u64 = 5;
/// The number of batches without progress after which an import is given up, because one of its names may be taken.
const STALLS_MAX: u32 = 6;

/// An import that is not finished.
pub struct RunningImport {
    id: u64,
    records: Vec<ImportRecord>,
    /// The number of records that are known to be applied.
    applied: usize,
    stalls: u32,
}

impl World {
    /// Sends the next batch of records, after beginning an import if none runs.
    pub(super) fn continue_import(&mut self) {
        if self.operator.import.is_none() && self.operator.imports_begun < IMPORTS_MAX {
            self.operator.imports_begun += 1;
            self.operator.import = Some(self.draw_import(self.operator.imports_begun));
        }
        let Some(import) = &self.operator.import else { return };
        let first = if self.rng.u8(..5) == 0 { self.rng.usize(..import.records.len()) } else { import.applied };
        let batch = import.records[first..].iter().take(self.rng.usize(1..8)).cloned().collect();
        self.send_operator_request(OperatorRequest::Import(ImportBatch(batch)), Purpose::Import(import.id));
    }

    pub(super) fn on_import_answer(&mut self, id: u64, reply: &OperatorReply) {
        let Some(import) = self.operator.import.as_mut().filter(|import| import.id == id) else { return };
        match *reply {
            OperatorReply::Imported(applied) if applied as usize > import.applied => {
                import.applied = applied as usize;
                import.stalls = 0;
            }
            _ => import.stalls += 1,
        }
        if import.applied == import.records.len() || import.stalls == STALLS_MAX {
            self.operator.import = None;
        }
    }

    /// Draws an export with one room and three people, of whom two may have an account already. The room may be that of the
    /// previous import.
    fn draw_import(&mut self, id: u64) -> RunningImport {
        let is_traced = self.rng.u8(..4) > 0;
        let previous = format!("#old{}", id - 1);
        let earlier = self.checkers.model.rooms.living(&previous).filter(|_| is_traced);
        let room = if earlier.is_some() { previous } else { format!("#old{id}") };
        let guest = self.draw_guest();
        let mut people = [guest.as_str(), "pat", self.pick(&["pim", "poe"])];
        let state = self.pick(&["active", "active", "suspended"]);
        let mut steps = vec![format!("account|{guest}|{state}|new|Guest {id}|$sim$x")];
        steps.extend(people[1..].iter().map(|name| format!("account|{name}|active|merge|Old {name}|$sim$x")));
        if earlier.is_none() {
            steps.push(format!("room|{room}|"));
        }
        if is_traced {
            steps.push(format!("identify|{room}|{id}|{}", earlier.map(|id| id.to_string()).unwrap_or_default()));
        }
        if is_traced && self.rng.u8(..3) == 0 {
            steps.push(format!("identify|{guest}|{}||bot", IMPORTS_MAX + id));
        }
        for second in 0..self.rng.u8(4..14) {
            self.rng.shuffle(&mut people);
            let [from, other, _] = people;
            let to = if self.rng.bool() { &room } else { other };
            self.sessions += 1;
            steps.push(format!("message|{from}|{to}|1970-01-01T01:00:{second:02}.000Z|||||x{} @pat", self.sessions));
            if self.rng.u8(..4) == 0 {
                steps.push(format!("react|{other}|{to}|a"));
            }
        }
        // A room without members stands for an archived channel.
        steps.extend(people.iter().take(self.rng.usize(..4)).map(|name| format!("member|{room}|{name}")));
        if self.rng.u8(..3) > 0 {
            steps.push(format!("open|{room}"));
        }
        steps.push("clean".to_owned());
        let begin = if is_traced { "begin-traced" } else { "begin" };
        steps.insert(0, format!("{begin}|{}|0|8192|0", steps.len() + 1));
        let record = |(step, number): (&String, u64)| {
            ImportRecord::parse(&format!("{id:016x}|{number}|{step}")).expect("a record")
        };
        RunningImport { id, records: steps.iter().zip(1..).map(record).collect(), applied: 0, stalls: 0 }
    }
}
