//! Draws the actions of a run. In a template, words in capitals stand for random values.

use super::*;

/// There are few names, so that they are reused after a deletion, and collide with those of imports.
const NAMES: [&str; 5] = ["ann", "bob", "cyd", "dan", "eve"];
const ROOMS: [&str; 4] = ["#a", "#b", "#c", "#d"];

const COMMON_REQUESTS: &str = "create|NAME join|ROOM join|ROOM|NAME leave|ROOM send|ROOM|TEXT send|CHAT|TEXT history|CHAT \
    set|ROOM|access|closed admin|invite|1d|3|ROOM redeem|TOKEN|NAME|password";

const OPERATOR_ENTRIES: &str = "operator|KEY|1|NAME|$hash operator|KEY|13|NAME|$hash operator|KEY|4|NAME operator|KEY|4|ACCOUNT \
    operator|KEY|suspend|NAME operator|KEY|resume|NAME operator|KEY|role|NAME|admin operator|KEY|21|ROOM \
    operator|KEY|20|ROOM|owner|NAME operator|KEY|8|ID operator|erase|CHAT|ID |forget |revoke-links |expire|NOW";

const IMPORT_STEPS: &str = "account|NAME|active|new|$hash account|NAME|suspended|new|$hash account|NAME|active|merge|$hash room|ROOM| \
    message|NAME|ROOM|TIME|||||TEXT message|NAME|CHAT|TIME|||||TEXT react|NAME|CHAT|yes member|ROOM|NAME open|ROOM";

impl Run {
    pub(crate) fn act(&mut self) {
        match self.rng.u8(..10) {
            0 => {
                let line = self.draw(OPERATOR_ENTRIES);
                self.commit_line(&line);
            }
            1 | 2 => self.continue_import(),
            kind => {
                let line = if kind < 6 { self.draw(COMMON_REQUESTS) } else { self.draw_example() };
                match self.account() {
                    Some(me) => self.request(&me, &line),
                    None => drop(self.commit_line("operator|@first|1|ann|$hash")),
                }
            }
        }
    }

    fn continue_import(&mut self) {
        if self.rng.u8(..60) == 0 {
            self.import = (self.import.0 + 1, 0);
        }
        let (id, applied) = self.import;
        let step = if applied == 0 { "begin|1000|0|8192|0".to_owned() } else { self.draw(IMPORT_STEPS) };
        if let Outcome::Counted(applied) =
            self.commit_line(&format!("operator|import|{id:016x}|{}|{step}", applied + 1))
        {
            self.import.1 = applied;
        }
    }

    fn commit_line(&mut self, line: &str) -> Outcome {
        self.commit(&Command::parse(line).unwrap_or_else(|| panic!("{line} is not a command")))
    }

    fn account(&mut self) -> Option<Principal> {
        let accounts: Vec<_> = self.oracle.ids.iter().filter(|(name, _)| !name.is_room()).collect();
        self.rng.choice(accounts).map(|(name, id)| Principal { name: name.clone(), id: *id })
    }

    fn draw(&mut self, templates: &str) -> String {
        let template = self.rng.choice(templates.split(' ').collect::<Vec<_>>()).expect("there are templates");
        template.split('|').map(|field| self.fill(field)).collect::<Vec<_>>().join("|")
    }

    fn draw_example(&mut self) -> String {
        let example = self.rng.choice(Vec::from_iter(requests::examples())).expect("there are examples");
        let fields = example.split('|').map(|field| match field {
            "bob" => "NAME",
            "#ops" => "ROOM",
            "hello" => "TEXT",
            "7" => "ID",
            "7,8" => "IDS",
            literal => literal,
        });
        self.draw(&Vec::from_iter(fields).join("|"))
    }

    fn fill(&mut self, field: &str) -> String {
        let index = self.world.index + 1;
        match field {
            "CHAT" if self.rng.bool() => self.fill("ROOM"),
            "NAME" | "CHAT" => NAMES[self.rng.usize(..NAMES.len())].to_owned(),
            "ROOM" => ROOMS[self.rng.usize(..ROOMS.len())].to_owned(),
            "ACCOUNT" => self.account().map_or_else(|| "ann|1".to_owned(), |who| format!("{}|{}", who.name, who.id)),
            "ID" => self.rng.choice(&self.oracle.copies).map_or(1, |(_, id)| id.0).to_string(),
            "IDS" => format!("{},{}", self.fill("ID"), self.fill("ID")),
            "TEXT" => format!("@{} text {}{index}", self.fill("NAME"), oracle::MARKER),
            "TIME" => Millis(index).to_string(),
            "KEY" => format!("@k{index}"),
            "NOW" => format!("{}|{index}", self.now().0),
            "TOKEN" => format!("link-{:032}", 0),
            literal => literal.to_owned(),
        }
    }
}
