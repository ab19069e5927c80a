//! Parses the text form of views. The form is the same on the wire and on the disk.
//!
//! ```text
//! 7.1.a0.3                                            a view's id: number, proposer, its boot
//! 7.1.a0.3|6.1.a0.3|1.a0.3.cafe,2.b1.9.beef           a view: its id, its base, its members with their runs
//! ```

use plainsong_consensus::{Boot, Member, Run, VIEW_NUMBER_MAX, View, ViewId};

use super::body::{parse_decimal, parse_hex, parse_member};

/// Parses a [`ViewId`] as it is printed. Returns `None` for any other text.
pub fn parse_view_id(text: &str) -> Option<ViewId> {
    let (number, rest) = text.split_once('.')?;
    let (proposer, boot) = rest.rsplit_once('.')?;
    let number = parse_decimal(number).filter(|number| *number <= VIEW_NUMBER_MAX)?;
    let id = ViewId { number, proposer: parse_member(proposer)?, boot: Boot(parse_decimal(boot)?) };
    // Numbers can be written in more ways than one: only the printed one is kept.
    (id.to_string() == text).then_some(id)
}

/// Parses a [`View`] as it is printed. Returns `None` for any other text.
pub fn parse_view(text: &str) -> Option<View> {
    let (id, rest) = text.split_once('|')?;
    let (base, list) = rest.split_once('|')?;
    let members = match list {
        "" => Vec::new(),
        list => list.split(',').map(parse_run).collect::<Option<Vec<_>>>()?,
    };
    let view = View { id: parse_view_id(id)?, base: parse_view_id(base)?, members };
    let sorted = view.members.is_sorted_by(|one, next| one < next);
    (sorted && view.to_string() == text).then_some(view)
}

fn parse_run(text: &str) -> Option<(Member, Run)> {
    let (rest, nonce) = text.rsplit_once('.')?;
    let (member, boot) = rest.rsplit_once('.')?;
    let nonce = u32::try_from(parse_hex(nonce)?).ok()?;
    Some((parse_member(member)?, Run { boot: Boot(parse_decimal(boot)?), nonce }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn views_round_trip() {
        for text in
            ["7.1.a0.3|6.1.a0.3|1.a0.3.cafe,2.b1.9.beef", "1.3.ffffffffffffffff.1|0.0.0.0|3.ffffffffffffffff.1.0"]
        {
            assert_eq!(parse_view(text).expect("a view").to_string(), text);
        }
        assert_eq!(parse_view("0.0.0.0|0.0.0.0|"), Some(View::default()));
    }

    #[test]
    fn a_view_in_another_notation_is_refused() {
        for text in [
            "",
            "7.1.a0.3",
            "7.1.a0.3|6.1.a0.3",
            "7.1.a0.3|6.1.a0.3|1.a0.3",
            "07.1.a0.3|6.1.a0.3|",
            "7.1.a0.3|6.1.a0.3|2.b1.9.beef,1.a0.3.cafe",
            "7.1.a0.3|6.1.a0.3|1.a0.3.cafe,1.a0.3.cafe",
            "7.1.a0.3|6.1.a0.3|1.a0.3.1cafecafe",
            "8388608.1.a0.3|6.1.a0.3|",
            "7.1.a0.3|6.1.a0.3|1.A0.3.cafe",
        ] {
            assert_eq!(parse_view(text), None, "{text}");
        }
    }
}
