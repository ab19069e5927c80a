//! Converts the body of an entry to one line of text, and back.
//!
//! The replay log stores every body in this form, so it is readable as text. The rolling digest covers it, so the text
//! of an existing body must never change, not even by a byte:
//!
//! ```text
//! noop
//! founding|00c0ffee00c0ffee|quorum|1.a0,2.b1,3.c2
//! founding|00c0ffee00c0ffee|quorum|1.a0,2.b1,3.c2|3       entries of format 3 may follow at once, since 0.3
//! voters|1.a0,2.b1,3.d4|3.c2
//! voters|1.a0,4.e5|3.d4|1 127.0.0.1:5001 127.0.0.1:7001|4 h4:5004 h4:7004      with addresses, since 0.2
//! +1.a0.7.41|bob#12|5|alice|hi          a command: its payload, unchanged
//! allow|1                               entries of format 1 may follow: see `machine::formats`
//! ```
//!
//! [`crate::machine::payload`] reads the payload of a command.

use std::borrow::Cow;
use std::fmt::Write as _;

use bytes::Bytes;
use plainsong_consensus::{
    Address, Body, ClusterId, ExtraAddresses, Format, Founding, Incarnation, Member, Membership, Mode, ReplicaId,
};

/// The variant of [`Body`] that a stored line represents. The line alone does not tell, because a command may look like any of the others.
/// The numbers must never change; SQLite stores 0 and 1 without using a byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum BodyKind {
    /// [`Body::Noop`].
    Noop = 0,
    /// [`Body::Command`].
    Command = 1,
    /// [`Body::Founding`].
    Founding = 2,
    /// [`Body::Membership`].
    Membership = 3,
    /// [`Body::Allow`].
    Allow = 4,
}

impl BodyKind {
    /// Returns the kind that is stored as `number`, or `None` if there is no such kind.
    #[inline]
    pub fn from_number(number: u8) -> Option<Self> {
        let all = [Self::Noop, Self::Command, Self::Founding, Self::Membership, Self::Allow];
        all.into_iter().find(|kind| *kind as u8 == number)
    }

    /// Returns the kind of a log entry's body.
    #[inline]
    pub fn of(body: &Body) -> Self {
        match body {
            Body::Noop => Self::Noop,
            Body::Command(_) => Self::Command,
            Body::Founding(_) => Self::Founding,
            Body::Membership(_) => Self::Membership,
            Body::Allow(_) => Self::Allow,
        }
    }
}

/// The error for a stored line that is not a valid log entry body of this kind, as [`line()`] would print it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not the line of a {0:?} entry")]
pub struct BadBody(pub BodyKind);

/// Prints a log entry's body as one line, without LF.
pub fn line(body: &Body) -> Cow<'_, [u8]> {
    match body {
        Body::Noop => Cow::Borrowed(b"noop"),
        Body::Command(payload) => Cow::Borrowed(payload),
        Body::Founding(f) => {
            let mode = mode_name(f.mode);
            let mut text = format!("founding|{}|{mode}|{}", f.cluster, members(&f.members));
            if f.format > Format(0) {
                write!(text, "|{}", f.format).expect("writing to a String does not fail");
            }
            Cow::Owned(text.into_bytes())
        }
        Body::Membership(m) => {
            let mut text = format!("voters|{}|{}", members(&m.voters), members(&m.removed));
            for address in &m.addresses {
                write!(text, "|{}", address_text(address)).expect("writing to a String does not fail");
            }
            Cow::Owned(text.into_bytes())
        }
        Body::Allow(format) => Cow::Owned(format!("allow|{format}").into_bytes()),
    }
}

/// Parses a line that [`line()`] printed for a body of this kind. No input makes it panic.
pub fn parse(kind: BodyKind, line: Bytes) -> Result<Body, BadBody> {
    let bad = BadBody(kind);
    if kind == BodyKind::Command {
        return Ok(Body::Command(line));
    }
    let text = std::str::from_utf8(&line).map_err(|_| bad)?;
    let fields: Vec<&str> = text.split('|').collect();
    let body = match (kind, fields.as_slice()) {
        (BodyKind::Noop, ["noop"]) => Some(Body::Noop),
        (BodyKind::Allow, ["allow", format]) => parse_decimal(format).map(|format| Body::Allow(Format(format))),
        (BodyKind::Founding, ["founding", record @ ..]) => parse_founding(record).map(Body::Founding),
        (BodyKind::Membership, ["voters", voters, removed, addresses @ ..]) => parse_members(voters)
            .zip(parse_members(removed))
            .zip(addresses.iter().map(|text| parse_address(text)).collect::<Option<Vec<_>>>())
            .map(|((voters, removed), addresses)| Body::Membership(Membership { voters, removed, addresses })),
        _ => None,
    };
    // A number can be written in several ways. Only the printed form is accepted, because the digest covers the text.
    body.filter(|body| self::line(body) == text.as_bytes()).ok_or(bad)
}

fn parse_founding(fields: &[&str]) -> Option<Founding> {
    let (cluster, mode, list, format) = match fields {
        [cluster, mode, list] => (cluster, mode, list, 0),
        [cluster, mode, list, format] => (cluster, mode, list, parse_decimal(format)?),
        _ => return None,
    };
    let cluster = ClusterId(parse_hex(cluster)?);
    let format = Format(format);
    Some(Founding { cluster, mode: parse_mode(mode)?, members: parse_members(list)?, format })
}

/// Returns the name of a replication mode, as it is written in the config and in the log entry that creates the cluster.
pub fn mode_name(mode: Mode) -> &'static str {
    match mode {
        Mode::Quorum => "quorum",
        Mode::PrimaryBackup => "primary-backup",
    }
}

fn parse_mode(word: &str) -> Option<Mode> {
    [Mode::Quorum, Mode::PrimaryBackup].into_iter().find(|mode| mode_name(*mode) == word)
}

/// Prints a replica's addresses as one field: `4 h4:5004 h4:7004 web=http://h4:8004 tls=h4:6004`. No address contains a space or a `|`.
pub fn address_text(address: &Address) -> String {
    let mut text = format!("{} {} {}", address.id, address.clients, address.replicas);
    for (kind, at) in [(WEB, &address.extra_addresses.web), (TLS, &address.extra_addresses.tls)] {
        if let Some(at) = at {
            write!(text, " {kind}{at}").expect("writing to a String does not fail");
        }
    }
    text
}

const WEB: &str = "web=";
const TLS: &str = "tls=";

/// Parses a field that [`address_text`] printed. Returns `None` if it is malformed.
pub fn parse_address(text: &str) -> Option<Address> {
    let mut words = text.split(' ').peekable();
    let mut word = || words.next();
    let id = ReplicaId(u16::try_from(parse_decimal(word()?)?).ok()?);
    let clients = word()?;
    let replicas = word()?;
    let mut take_extra =
        |kind: &str| words.next_if(|word| word.starts_with(kind)).map(|word| word[kind.len()..].to_owned());
    let extra_addresses = ExtraAddresses { web: take_extra(WEB), tls: take_extra(TLS) };
    let address = Address { extra_addresses, ..Address::new(id, clients, replicas) };
    (words.next().is_none() && address.is_well_formed()).then_some(address)
}

fn members(list: &[Member]) -> String {
    list.iter().map(Member::to_string).collect::<Vec<_>>().join(",")
}

fn parse_members(list: &str) -> Option<Vec<Member>> {
    if list.is_empty() {
        return Some(Vec::new());
    }
    list.split(',').map(parse_member).collect()
}

/// Parses a [`Member`] as it is printed: the id, a dot, and the incarnation in hexadecimal.
pub fn parse_member(text: &str) -> Option<Member> {
    let (id, incarnation) = split_at(text, b'.')?;
    let id = ReplicaId(u16::try_from(parse_decimal(id)?).ok()?);
    Some(Member { id, incarnation: Incarnation(parse_hex(incarnation)?) })
}

/// Parses a decimal number below 2^63, the most that SQLite can store. Unlike `u64::from_str`, it rejects a leading `+`.
pub(super) fn parse_decimal(text: &str) -> Option<u64> {
    let add = |number: i64, byte: u8| number.checked_mul(10)?.checked_add(char::from(byte).to_digit(10)?.into());
    text.bytes().try_fold(0, add).filter(|_| !text.is_empty()).map(i64::cast_unsigned)
}

pub(super) fn parse_hex(text: &str) -> Option<u64> {
    const DIGITS_MAX: usize = 16;
    let digits = text.trim_start_matches('0');
    if text.is_empty() || digits.len() > DIGITS_MAX {
        return None;
    }
    digits.bytes().try_fold(0, |number, byte| Some(number << 4 | u64::from(char::from(byte).to_digit(16)?)))
}

/// Splits at the first `separator`, an ASCII character. It is faster than `split_once` for fields of a few bytes, of which each entry has
/// several.
pub(super) fn split_at(text: &str, separator: u8) -> Option<(&str, &str)> {
    let at = text.bytes().position(|byte| byte == separator)?;
    Some((&text[..at], &text[at + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn member() -> impl Strategy<Value = Member> {
        (any::<u16>(), any::<u64>())
            .prop_map(|(id, incarnation)| Member { id: ReplicaId(id), incarnation: Incarnation(incarnation) })
    }

    fn address() -> impl Strategy<Value = Address> {
        let kind = || proptest::option::of("[a-z0-9.@:/=-]{1,40}");
        (any::<u16>(), "[a-z0-9.@:\\[\\]é-]{1,40}", "[a-z0-9.@:-]{1,40}", kind(), kind()).prop_map(
            |(id, clients, replicas, web, tls)| Address {
                extra_addresses: ExtraAddresses { web, tls },
                ..Address::new(ReplicaId(id), clients, replicas)
            },
        )
    }

    fn body() -> impl Strategy<Value = Body> {
        let list = || proptest::collection::vec(member(), 0..6);
        prop_oneof![
            Just(Body::Noop),
            (any::<u64>(), list(), any::<bool>(), 0..9u64).prop_map(|(id, members, quorum, format)| {
                let mode = if quorum { Mode::Quorum } else { Mode::PrimaryBackup };
                Body::Founding(Founding { cluster: ClusterId(id), mode, members, format: Format(format) })
            }),
            (list(), list(), proptest::collection::vec(address(), 0..4)).prop_map(|(voters, removed, addresses)| {
                Body::Membership(Membership { voters, removed, addresses })
            }),
            proptest::collection::vec(any::<u8>(), 0..60).prop_map(|bytes| Body::Command(bytes.into())),
            (0..u64::MAX >> 1).prop_map(|format| Body::Allow(Format(format))),
        ]
    }

    proptest! {
        #[test]
        fn bodies_round_trip(body in body()) {
            let printed = line(&body).into_owned();
            prop_assert_eq!(parse(BodyKind::of(&body), printed.into()), Ok(body));
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
            for kind in [BodyKind::Noop, BodyKind::Founding, BodyKind::Membership, BodyKind::Allow] {
                let _ = parse(kind, bytes.clone().into());
            }
        }
    }

    #[test]
    fn bodies_have_their_documented_lines() {
        let list = |text| parse_members(text).expect("a list");
        let founding = Founding {
            cluster: ClusterId(0xc0ffee),
            mode: Mode::Quorum,
            members: list("1.a0,2.b1"),
            format: Format(0),
        };
        let newer = Founding { format: Format(3), ..founding.clone() };
        assert_eq!(&*line(&Body::Founding(founding)), b"founding|0000000000c0ffee|quorum|1.a0,2.b1");
        assert_eq!(&*line(&Body::Founding(newer)), b"founding|0000000000c0ffee|quorum|1.a0,2.b1|3");
        let membership = Membership { voters: list("1.a0,3.d4"), removed: list("3.c2"), ..Membership::default() };
        assert_eq!(&*line(&Body::Membership(membership.clone())), b"voters|1.a0,3.d4|3.c2");
        let address = |text| parse_address(text).expect("an address");
        let addresses = vec![address("1 127.0.0.1:5001 127.0.0.1:7001"), address("3 [::1]:5003 [::1]:7003")];
        let printed = "voters|1.a0,3.d4|3.c2|1 127.0.0.1:5001 127.0.0.1:7001|3 [::1]:5003 [::1]:7003";
        assert_eq!(&*line(&Body::Membership(Membership { addresses, ..membership })), printed.as_bytes());
        assert_eq!(&*line(&Body::Noop), b"noop");
        assert_eq!(&*line(&Body::Allow(Format(1))), b"allow|1");
    }

    /// If these were accepted, they would be printed as other bytes than they were parsed from.
    #[test]
    fn a_number_written_in_another_way_is_refused() {
        for (kind, text) in [
            (BodyKind::Founding, "founding|c0ffee|quorum|1.a0"),
            (BodyKind::Founding, "founding|0000000000C0FFEE|quorum|1.a0"),
            (BodyKind::Founding, "founding|0000000000c0ffee|quorum|1.a0|0"),
            (BodyKind::Membership, "voters|01.a0|"),
            (BodyKind::Membership, "voters|1.0a0|2.B"),
            (BodyKind::Membership, "voters|1.a0||01 h:1 h:2"),
            (BodyKind::Membership, "voters|1.a0||1 h:1  h:2"),
            (BodyKind::Membership, "voters|1.a0||1 h:1"),
            (BodyKind::Membership, "voters|1.a0||"),
            (BodyKind::Allow, "allow|01"),
            (BodyKind::Allow, "allow|"),
        ] {
            assert_eq!(parse(kind, text.into()), Err(BadBody(kind)), "{text}");
        }
    }

    #[test]
    fn each_body_kind_has_its_own_number() {
        for kind in [BodyKind::Noop, BodyKind::Command, BodyKind::Founding, BodyKind::Membership, BodyKind::Allow] {
            assert_eq!(BodyKind::from_number(kind as u8), Some(kind));
        }
        assert_eq!(BodyKind::from_number(5), None);
    }

    #[test]
    fn signs_and_spaces_are_not_digits() {
        for bad in ["+1.a", "1.+a", "1", "1.", ".a", " 1.a", "70000.a", "1.11112222333344445"] {
            assert_eq!(parse_member(bad), None, "{bad}");
        }
    }
}
