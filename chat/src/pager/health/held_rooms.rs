//! Describes for `status` where pages are held. Holds are intended, and so are no problems.

use crate::pager::schedule::held::HoursFor;
use crate::storage::Storage;
use crate::types::pager::{Hold, HoldReason};
use crate::types::{AccountId, Name, Room};

/// Holds outside `oncall.rooms` are looked for in this many rooms.
const HELD_ROOMS_MAX: usize = 100;
/// This many rooms outside `oncall.rooms` are named.
const NAMED_ROOMS_MAX: usize = 10;

/// The rooms whose pages are held, and the listed ones that have paging hours.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeldRooms {
    /// The listed ones come first.
    rooms: Vec<HeldRoom>,
    /// Whether there may be more.
    is_cut_short: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct HeldRoom {
    name: Name,
    is_open: bool,
    is_listed: bool,
    is_held: bool,
    lines: Vec<String>,
}

impl HeldRooms {
    pub(crate) fn read<S: Storage>(storage: &S, listed: &[Name]) -> Result<Self, S::Error> {
        let held = storage.held_rooms(listed.len() + HELD_ROOMS_MAX)?;
        let mut ids = Vec::new();
        for name in listed {
            ids.extend(storage.account_id(name)?);
        }
        let unlisted = Vec::from_iter(held.iter().copied().filter(|id| !ids.contains(id)));
        let mut rooms = Vec::new();
        for id in ids.into_iter().chain(unlisted) {
            let Some(Room { name, open, .. }) = storage.room(id)? else { continue };
            let lines = describe(storage, id, &name)?;
            if !lines.is_empty() {
                rooms.push(HeldRoom {
                    is_open: open,
                    is_listed: listed.contains(&name),
                    is_held: held.contains(&id),
                    name,
                    lines,
                });
            }
        }
        Ok(Self { rooms, is_cut_short: held.len() == listed.len() + HELD_ROOMS_MAX })
    }

    /// Returns whether there is nothing to describe.
    pub fn is_empty(&self) -> bool {
        self.rooms.is_empty()
    }

    /// Describes the rooms that the reader can see, and counts the others. `can_see` gets a room's name, and whether it is public.
    pub fn lines(&self, can_see: impl Fn(&Name, bool) -> bool) -> Vec<String> {
        let mut lines = Vec::new();
        let (mut unlisted, mut held, mut with_hours) = (0, 0, 0);
        for room in &self.rooms {
            if can_see(&room.name, room.is_open) && unlisted < NAMED_ROOMS_MAX {
                unlisted += usize::from(!room.is_listed);
                lines.extend_from_slice(&room.lines);
            } else if room.is_held {
                held += 1;
            } else {
                with_hours += 1;
            }
        }
        let count = |rooms| if rooms == 1 { "1 room that is".to_owned() } else { format!("{rooms} rooms that are") };
        let at_least = if self.is_cut_short { "at least " } else { "" };
        lines.extend((held > 0).then(|| format!("pages are held in {at_least}{} not named here", count(held))));
        lines.extend((with_hours > 0).then(|| format!("paging hours are set in {} not named here", count(with_hours))));
        lines
    }
}

fn describe<S: Storage>(storage: &S, room: AccountId, name: &Name) -> Result<Vec<String>, S::Error> {
    let duty = storage.duty(room)?;
    let mut lines = Vec::new();
    if let Some(maintenance) = duty.maintenance {
        lines.push(format!("{name} is in maintenance, so its pages are held until {}", maintenance.until));
    }
    let held = HoursFor::read(storage, room)?.noun();
    lines.extend(duty.hours.map(|hours| match duty.hold {
        Some(Hold { reason: HoldReason::Hours, until }) => {
            format!("{name} is outside its paging hours, {hours}, so its {held} are held until {until}")
        }
        _ => format!("{name} has the paging hours {hours}"),
    }));
    Ok(lines)
}
