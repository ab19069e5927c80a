//! How values are written in the fields of a line, and read from them. `|` separates fields.
//!
//! `variants!` and `records!` say both at once for types that are made of others.

use bytes::{BufMut as _, Bytes, BytesMut};
use chat::{AccountId, DisplayName, FileHash, MessageId, Name, TicketId};
use plainsong_consensus::{
    Address, Body, Boot, ClusterId, DurableIndex, Entry, Format, Founding, Index, Member, ReplicaId, Round, Term, View,
    ViewId,
};

use crate::machine::body::{self, BodyKind, address_text, parse_address, parse_member};
use crate::machine::view::{parse_view, parse_view_id};

/// A value that can be written to, and read from, the fields of a line between replicas.
pub trait PeerField: Sized {
    fn write(&self, out: &mut BytesMut);
    fn read(from: &mut PeerFields<'_>) -> Option<Self>;
}

/// The fields of a line that are not read yet.
#[derive(Clone, Copy)]
pub struct PeerFields<'a> {
    text: Option<&'a str>,
    /// How many more lines belong to this one.
    pub(super) lines: u64,
    /// The length and checksum of the binary chunk that follows this line, if one does. The chunk may contain LF.
    pub(super) counted: Option<(usize, u32)>,
}

impl<'a> PeerFields<'a> {
    pub fn of(text: &'a str) -> Self {
        Self { text: Some(text), lines: 0, counted: None }
    }

    pub fn read<F: PeerField>(&mut self) -> Option<F> {
        F::read(self)
    }

    /// Takes the next field as plain text, or returns `None` at the end of the line.
    pub fn word(&mut self) -> Option<&'a str> {
        let text = self.text.take()?;
        let Some((word, rest)) = text.split_once('|') else { return Some(text) };
        self.text = Some(rest);
        Some(word)
    }

    pub fn peek(mut self) -> Option<&'a str> {
        self.word()
    }

    /// Takes the rest of the line as one piece of text.
    pub fn rest(&mut self) -> Option<&'a str> {
        self.text.take()
    }

    pub fn hex<N: TryFrom<u128>>(&mut self) -> Option<N> {
        hex(self.word()?)?.try_into().ok()
    }

    pub fn is_empty(&self) -> bool {
        self.text.is_none()
    }
}

/// Appends `text` to `out` as the next field of a line, after a `|` unless it is the line's first field.
pub fn put(out: &mut BytesMut, text: &str) {
    if out.last().is_some_and(|byte| *byte != b'\n') {
        out.put_u8(b'|');
    }
    out.put_slice(text.as_bytes());
}

/// Prints `start` followed by the fields of `value`, as a line without LF.
pub fn print(start: &str, value: &impl PeerField) -> String {
    let mut line = BytesMut::from(start);
    value.write(&mut line);
    String::from_utf8(line.to_vec()).expect("fields are text")
}

/// Parses a value from the `|`-separated fields in `text`. Returns `None` if they are malformed, or some are left over.
pub fn parse<F: PeerField>(text: &str) -> Option<F> {
    let mut fields = PeerFields::of(text);
    fields.read().filter(|_| fields.is_empty())
}

/// Parses a decimal number that fits SQLite's integers. It accepts only digits, without sign or spaces.
pub fn decimal(digits: &[u8]) -> Option<u64> {
    if digits.is_empty() || digits.len() > 19 {
        return None;
    }
    // This many digits fit into 64 bits.
    let number = digits.iter().try_fold(0, |sum, b| b.is_ascii_digit().then(|| 10 * sum + u64::from(b - b'0')));
    number.filter(|number| i64::try_from(*number).is_ok())
}

pub fn hex(text: &str) -> Option<u128> {
    let is_hex = !text.is_empty() && text.bytes().all(|b| b.is_ascii_hexdigit());
    is_hex.then(|| u128::from_str_radix(text, 16).ok()).flatten()
}

impl PeerField for u64 {
    fn write(&self, out: &mut BytesMut) {
        put(out, itoa::Buffer::new().format(*self));
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        decimal(from.word()?.as_bytes())
    }
}

impl<T: PeerField> PeerField for Box<T> {
    fn write(&self, out: &mut BytesMut) {
        T::write(self, out);
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        from.read().map(Self::new)
    }
}

/// Implements `PeerField` for types that are written as another type.
macro_rules! alike {
    ($($type:ty: $value:ident => $to:expr, $read:ident: $other:ty => $from:expr;)*) => {$(
        impl PeerField for $type {
            fn write(&self, out: &mut BytesMut) {
                let $value = self;
                $to.write(out);
            }

            fn read(from: &mut PeerFields<'_>) -> Option<Self> {
                let $read: $other = from.read()?;
                $from
            }
        }
    )*};
}

alike! {
    u16: value => u64::from(*value), number: u64 => number.try_into().ok();
    bool: value => u64::from(*value), bit: u64 => (bit < 2).then_some(bit == 1);
    AccountId: id => id.0, number: u64 => Some(Self(number));
    Option<MessageId>: id => id.map_or(0, |id| id.0), number: u64 => Some((number > 0).then_some(MessageId(number)));
    TicketId: id => id.0, number: u64 => Some(Self(number));
    Boot: boot => boot.0, number: u64 => Some(Self(number));
    Format: format => format.0, number: u64 => Some(Self(number));
    Index: index => index.0, number: u64 => Some(Self(number));
    Round: round => round.0, number: u64 => Some(Self(number));
    Term: term => term.0, number: u64 => Some(Self(number));
    ReplicaId: id => id.0, number: u16 => Some(Self(number));
    Option<ReplicaId>: id => id.map_or(0, |id| id.0), number: u16 => Some((number > 0).then_some(ReplicaId(number)));
    DurableIndex: durable => durable.index(), index: Index => Some(Self::claimed_by_peer(index));
}

/// Implements `PeerField` for types that are written as text: in one field (`word`), or in all that are left (`rest`).
macro_rules! texts {
    ($($type:ty: $value:ident => $print:expr, $text:ident: $take:ident => $parse:expr;)*) => {$(
        impl PeerField for $type {
            fn write(&self, out: &mut BytesMut) {
                let $value = self;
                put(out, &$print);
            }

            fn read(from: &mut PeerFields<'_>) -> Option<Self> {
                let $text = from.$take()?;
                $parse
            }
        }
    )*};
}

texts! {
    String: name => *name, text: word => Some(text.to_owned());
    Name: name => *name.as_str(), text: word => Name::fold_either(text).ok();
    Option<DisplayName>: name => *name.as_ref().map_or("", DisplayName::as_str), text: rest => Some(DisplayName::parse(text));
    FileHash: hash => hash.to_string(), text: word => FileHash::parse(text);
    Member: member => member.to_string(), text: word => parse_member(text);
    Address: address => address_text(address), text: word => parse_address(text);
    Option<ClusterId>: cluster => cluster_id_text(*cluster), text: word => parse_cluster(text);
    Founding: record => founding_text(record), text: rest => parse_founding(text);
    ViewId: id => id.to_string(), text: word => parse_view_id(text);
    View: view => view.to_string(), text: rest => parse_view(text);
}

/// Prints a cluster's id, or `-` if there is none yet.
fn cluster_id_text(cluster: Option<ClusterId>) -> String {
    cluster.map_or_else(|| "-".to_owned(), |id| id.to_string())
}

fn parse_cluster(text: &str) -> Option<Option<ClusterId>> {
    if text == "-" { Some(None) } else { Some(Some(ClusterId(hex(text)?.try_into().ok()?))) }
}

fn founding_text(record: &Founding) -> String {
    String::from_utf8_lossy(&body::line(&Body::Founding(record.clone()))).into_owned()
}

fn parse_founding(text: &str) -> Option<Founding> {
    match body::parse(BodyKind::Founding, Bytes::copy_from_slice(text.as_bytes())).ok()? {
        Body::Founding(record) => Some(record),
        _ => None,
    }
}

/// Implements `PeerField` for lists whose items follow on lines of their own. The first line has only their number.
macro_rules! following {
    ($($type:ty),*) => {$(
        impl PeerField for Vec<$type> {
            fn write(&self, out: &mut BytesMut) {
                (self.len() as u64).write(out);
            }

            fn read(from: &mut PeerFields<'_>) -> Option<Self> {
                from.lines = from.read()?;
                Some(Self::new())
            }
        }
    )*};
}

following!(Address, Bytes, Entry);

/// Binary data is written as its length and checksum. The bytes themselves follow the line.
impl PeerField for Bytes {
    fn write(&self, out: &mut BytesMut) {
        (self.len() as u64).write(out);
        u64::from(crc32fast::hash(self)).write(out);
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let (len, crc): (u64, u64) = (from.read()?, from.read()?);
        from.lines = 1;
        from.counted = Some((len.try_into().ok()?, crc.try_into().ok()?));
        Some(Self::new())
    }
}

/// Writes or reads one field, or all fields of a variant.
macro_rules! field {
    (write $out:ident, $value:expr) => { $crate::wire::fields::PeerField::write(&$value, $out) };
    (write $out:ident, $value:expr, hex) => { $crate::wire::fields::put($out, &format!("{:x}", $value)) };
    (read $from:ident) => { $from.read()? };
    (read $from:ident, hex) => { $from.hex()? };
    (write all $out:ident { $($field:ident),* }) => { $($crate::wire::fields::PeerField::write($field, $out);)* };
    (write all $out:ident ( $($field:ident),* )) => { $($crate::wire::fields::PeerField::write($field, $out);)* };
    (read all $from:ident { $($field:ident),* }) => { $(let $field = $from.read()?;)* };
    (read all $from:ident ( $($field:ident),* )) => { $(let $field = $from.read()?;)* };
}

/// Implements `PeerField` for structs, given their fields in the order of the line.
macro_rules! records {
    ($($type:ident { $($field:ident $(: $hex:ident)?),* })*) => {$(
        impl $crate::wire::fields::PeerField for $type {
            fn write(&self, out: &mut ::bytes::BytesMut) {
                $(field!(write out, self.$field $(, $hex)?);)*
            }

            fn read(from: &mut $crate::wire::fields::PeerFields<'_>) -> Option<Self> {
                Some(Self { $($field: field!(read from $(, $hex)?)),* })
            }
        }
    )*};
}

/// Implements `PeerField` for an enum, given the keyword and the fields of each variant. `else` names the variant for all other keywords.
macro_rules! variants {
    ($type:ident { $($word:literal $variant:ident $fields:tt $(if $guard:expr)?,)* $(else $other:ident)? }) => {
        impl $crate::wire::fields::PeerField for $type {
            fn write(&self, out: &mut ::bytes::BytesMut) {
                match self {
                    $(Self::$variant $fields => {
                        $crate::wire::fields::put(out, $word);
                        field!(write all out $fields);
                    })*
                    $(Self::$other(other) => $crate::wire::fields::PeerField::write(other, out),)?
                }
            }

            #[allow(unreachable_patterns, reason = "`else` takes all other words")]
            fn read(from: &mut $crate::wire::fields::PeerFields<'_>) -> Option<Self> {
                Some(match from.peek()? {
                    $($word => {
                        from.word();
                        field!(read all from $fields);
                        let read = Self::$variant $fields;
                        $(if let Self::$variant $fields = &read && !$guard {
                            return None;
                        })?
                        read
                    })*
                    $(_ => Self::$other(from.read()?),)?
                    _ => return None,
                })
            }
        }
    };
}
