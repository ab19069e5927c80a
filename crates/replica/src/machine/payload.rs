//! The payload of a command entry: one line of text that names the origin of the command.
//!
//! ```text
//! <flag><id>.<incarnation>.<boot>.<n>[;<quota>]|<command>
//! +1.a0.7.41|bob#12|5|alice|hi
//! +1.a0.7.42;m1000|bob#12|5|alice|hi
//! ```
//!
//! The leader stamps the flag: `+` if the recipient of a `send` is online somewhere in the cluster, `-` if not, or if
//! there is no recipient. It also stamps the quota, if the command is limited (see [`chat::Quota`]). The rest comes
//! from the client's replica, and the leader does not change it.

use std::fmt::Write as _;

use bytes::{Bytes, BytesMut};
use chat::Quota;
use plainsong_consensus::{Boot, Member};

use super::body::{parse_decimal, parse_member, split_at};

const ONLINE: u8 = b'+';
const NOT_ONLINE: u8 = b'-';

/// The most bytes by which a payload is longer than its command: the "recipient is online" flag, the [`Origin`], the quota and `|`.
pub const PREFIX_BYTES_MAX: usize =
    "+65535.ffffffffffffffff.9223372036854775807.9223372036854775807;|".len() + Quota::TEXT_BYTES_MAX;

/// Identifies a proposal by its sender and sequence number. Each replica numbers its proposals consecutively, from 1 after each start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    /// The replica that proposed the command.
    pub member: Member,
    /// How many times the replica had started with its data directory when it proposed the command.
    pub boot: Boot,
    /// The sequence number of the proposal, counted from 1 since that start of the replica.
    pub n: u64,
}

/// The decoded payload of a command entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal<'a> {
    /// Whether the recipient of a `send` was online, as stamped by the leader.
    pub online: bool,
    /// The limits that apply to the command, as stamped by the leader.
    pub quota: Quota,
    /// Identifies the proposal: the replica that sent it, that replica's count of starts, and a sequence number.
    pub origin: Origin,
    /// The command, as [`chat::Command`] prints it.
    pub command: &'a str,
}

/// The error for bytes that are not a valid payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not '<flag><id>.<incarnation>.<boot>.<n>[;<quota>]|<command>'")]
pub struct BadPayload;

/// Encodes a command as a payload without the leader's stamps. Until it is stamped, it says that the recipient is not online.
pub fn encode(origin: Origin, command_line: &str) -> BytesMut {
    let mut payload = BytesMut::with_capacity(PREFIX_BYTES_MAX + command_line.len());
    // Each message passes here, and `write!` is slow for numbers.
    let [mut id, mut boot, mut n] = [itoa::Buffer::new(); 3];
    let incarnation = origin.member.incarnation.0;
    let hex: [u8; 16] = std::array::from_fn(|at| b"0123456789abcdef"[(incarnation >> (60 - 4 * at)) as usize & 15]);
    let zeros = (incarnation | 1).leading_zeros() as usize / 4;
    payload.extend_from_slice(&[NOT_ONLINE]);
    for (field, end) in [
        (id.format(origin.member.id.0).as_bytes(), b'.'),
        (&hex[zeros..], b'.'),
        (boot.format(origin.boot.0).as_bytes(), b'.'),
        (n.format(origin.n).as_bytes(), b'|'),
    ] {
        payload.extend_from_slice(field);
        payload.extend_from_slice(&[end]);
    }
    payload.extend_from_slice(command_line.as_bytes());
    payload
}

/// Returns `payload` with the leader's stamps: whether the recipient of a `send` is online, and the limits that the command needs. Existing
/// stamps are replaced. Bytes that are not a payload are returned unchanged.
pub fn stamp(payload: &[u8], quota: Quota, is_online: impl Fn(&str) -> bool) -> Bytes {
    let mut block = BytesMut::with_capacity(payload.len() + quota.text_bytes());
    stamp_into(&mut block, payload, quota, is_online);
    block.freeze()
}

/// Stamps `payload` like `stamp`, and appends the result to `block`.
pub fn stamp_into(block: &mut BytesMut, payload: &[u8], quota: Quota, is_online: impl Fn(&str) -> bool) {
    // The origin is not validated: a payload that cannot be decoded has no effect, whatever its stamp.
    let halves = std::str::from_utf8(payload).ok().and_then(chat::split_field);
    let prefix = halves.and_then(|(prefix, command)| Some((prefix.strip_prefix(['+', '-'])?, command)));
    let Some((prefix, command)) = prefix else {
        block.extend_from_slice(payload);
        return;
    };
    let (origin, _stamped_before) = split_at(prefix, b';').unwrap_or((prefix, ""));
    let online = chat::recipient(command).is_some_and(is_online);
    block.extend_from_slice(&[if online { ONLINE } else { NOT_ONLINE }]);
    block.extend_from_slice(origin.as_bytes());
    let quota = quota.for_command(command);
    if quota != Quota::NONE {
        write!(block, ";{quota}").expect("a BytesMut grows");
    }
    block.extend_from_slice(b"|");
    block.extend_from_slice(command.as_bytes());
}

/// Decodes a payload. No input makes it panic.
pub fn decode(payload: &[u8]) -> Result<Proposal<'_>, BadPayload> {
    let text = std::str::from_utf8(payload).map_err(|_| BadPayload)?;
    let (online, rest) = match (text.strip_prefix('+'), text.strip_prefix('-')) {
        (Some(rest), _) => (true, rest),
        (None, Some(rest)) => (false, rest),
        (None, None) => return Err(BadPayload),
    };
    let (origin, command) = chat::split_field(rest).ok_or(BadPayload)?;
    let (origin, quota) = match split_at(origin, b';') {
        Some((origin, quota)) => (origin, Quota::parse(quota).ok_or(BadPayload)?),
        None => (origin, Quota::NONE),
    };
    Ok(Proposal { online, quota, origin: parse_origin(origin).ok_or(BadPayload)?, command })
}

/// Returns the command of a payload without checking the fields before it, which is much cheaper than [`decode`].
pub fn peek_command(payload: &[u8]) -> Option<&str> {
    Some(chat::split_field(std::str::from_utf8(payload).ok()?)?.1)
}

fn parse_origin(text: &str) -> Option<Origin> {
    let (rest, n) = rsplit_dot(text)?;
    let (member, boot) = rsplit_dot(rest)?;
    Some(Origin { member: parse_member(member)?, boot: Boot(parse_decimal(boot)?), n: parse_decimal(n)? })
}

/// Splits at the last dot. It is faster than `rsplit_once` for numbers of a few bytes.
fn rsplit_dot(text: &str) -> Option<(&str, &str)> {
    let at = text.bytes().rposition(|byte| byte == b'.')?;
    Some((&text[..at], &text[at + 1..]))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use plainsong_consensus::{Incarnation, ReplicaId};

    fn origin() -> impl Strategy<Value = Origin> {
        let count = || 0..=i64::MAX as u64;
        (any::<u16>(), any::<u64>(), count(), count()).prop_map(|(id, incarnation, boot, n)| Origin {
            member: Member { id: ReplicaId(id), incarnation: Incarnation(incarnation) },
            boot: Boot(boot),
            n,
        })
    }

    proptest! {
            #[test]
            fn payloads_round_trip(
                origin in origin(),
                command in "(|1[|]|b#1[|]5[|]).{0,40}",
                online in any::<bool>(),
                mailbox_bytes in any::<Option<u64>>(),
                accounts in any::<Option<u64>>(),
            ) {
                let payload = encode(origin, &command);
                prop_assert_eq!(decode(&payload), Ok(Proposal { online: false, quota: Quota::NONE, origin, command: &command }));
                let all = Quota { mailbox_messages: Some(1), mailbox_bytes, accounts, retention: Some(1), ..Quota::NONE };
                let stamped = stamp(&payload, all, |_| online);
                prop_assert!(stamped.len() <= PREFIX_BYTES_MAX + command.len());
                let online = online && chat::recipient(&command).is_some();
    let quota = all.for_command(&command);
                prop_assert_eq!(decode(&stamped), Ok(Proposal { online, quota, origin, command: &command }));
                prop_assert_eq!(&stamp(&stamped, Quota::NONE, |_| false)[..], &payload[..]);
            }

            #[test]
            fn any_bytes_are_decoded_without_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
                let _ = (decode(&bytes), stamp(&bytes, Quota::NONE, |_| true));
            }

            #[test]
            fn nearly_valid_payloads_are_decoded_without_a_panic(text in "[+-]?[0-9]{0,20}[.][0-9a-f]{0,17}[.|]{1,3}[0-9]{0,20}[.;m|#5]{0,9}") {
                let _ = (decode(text.as_bytes()), stamp(text.as_bytes(), Quota::NONE, |_| true));
            }
        }

    #[test]
    fn a_payload_has_its_documented_text() {
        let origin =
            Origin { member: Member { id: ReplicaId(1), incarnation: Incarnation(0xa0) }, boot: Boot(7), n: 41 };
        let payload = encode(origin, "bob#12|5|alice|a|b");
        assert_eq!(&stamp(&payload, Quota::NONE, |name| name == "alice")[..], b"+1.a0.7.41|bob#12|5|alice|a|b");
        let quota = Quota { mailbox_messages: Some(9), accounts: Some(3), ..Quota::NONE };
        assert_eq!(&stamp(&payload, quota, |_| false)[..], b"-1.a0.7.41;m9|bob#12|5|alice|a|b");
        assert_eq!(&stamp(&encode(origin, "|1|bob"), quota, |_| true)[..], b"-1.a0.7.41;a3||1|bob");
        assert_eq!(&stamp(&encode(origin, "bob#12|4"), quota, |_| true)[..], b"-1.a0.7.41|bob#12|4");
    }

    #[test]
    fn malformed_payloads_are_refused() {
        let bad: [&[u8]; 12] = [
            b"+1.a0.7.41;x9|x",
            b"+1.a0.7;m9.41|x",
            b"",
            b"+",
            b"+1.a0.7.41",
            b"1.a0.7.41|x",
            b"*1.a0.7.41|x",
            b"+1.a0.41|x",
            b"+1.a0.+7.41|x",
            b"+1.a0..41|x",
            b"+1.a0.7.9223372036854775808|x",
            b"+1.a0.7.41|\xff",
        ];
        for payload in bad {
            assert_eq!(decode(payload), Err(BadPayload), "{payload:?}");
        }
    }
}
