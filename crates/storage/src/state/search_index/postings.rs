//! The search index's posting lists: for each word, the messages and positions where it occurs. They are built in memory, and packed into
//! blocks for the file.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use chat::{MessageId, Millis};
use foldhash::HashMap;

use crate::number::{put, take};

/// The size limit of a block, chosen so that three fit into a database page. A longer list gets a block of its own.
const BLOCK_BYTES: usize = 1_280;
/// The memory that a word takes apart from its posting list, in bytes.
const WORD_BYTES: usize = 64;

/// A key of the search index: a word of a text, or a key that stands for a message's chat, sender or hour, or its having a file or a link.
/// Words with a common prefix sort together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Word(pub u128);

/// An inclusive range of index keys. In a slice of these, the ranges are sorted and do not overlap.
pub(super) type WordRanges = RangeInclusive<Word>;

impl Word {
    pub const MIN: Self = Self(0);
    pub const MAX: Self = Self(u128::MAX);
    const BYTES: usize = size_of::<u128>();
    /// How many leading bytes are kept of a word that does not fit into a key. A checksum stands for the rest.
    const KEPT_BYTES: usize = Self::BYTES - size_of::<u32>();
    /// The tag of mailbox keys. No word begins with this byte, or with those of the keys below.
    const MAILBOX: u128 = 1 << 120;
    const SENDER: u128 = 2 << 120;
    const HOUR: u128 = 3 << 120;
    pub const HAS_FILE: Self = Self(4 << 120);
    pub const HAS_LINK: Self = Self(5 << 120);

    pub fn of(text: &str) -> Self {
        let text = text.as_bytes();
        let mut bytes = [0; Self::BYTES];
        if text.len() <= Self::BYTES {
            bytes[..text.len()].copy_from_slice(text);
        } else {
            bytes[..Self::KEPT_BYTES].copy_from_slice(&text[..Self::KEPT_BYTES]);
            bytes[Self::KEPT_BYTES..].copy_from_slice(&crc32fast::hash(text).to_be_bytes());
        }
        Self(u128::from_be_bytes(bytes))
    }

    /// Returns the range of keys that covers all words with this prefix. A key holds only the beginning of a long word, so a long prefix
    /// can match extra words.
    pub fn prefix_range(text: &str) -> WordRanges {
        let rest = u128::MAX >> (8 * text.len().min(Self::KEPT_BYTES));
        let Self(word) = Self::of(text);
        Self(word & !rest)..=Self(word | rest)
    }

    /// Returns the index key for the messages of the account or room `of`. In a direct chat, `with` identifies the other party's name: it
    /// is the id of the first account that had that name.
    pub fn mailbox(of: u64, with: u64) -> Self {
        Self(Self::MAILBOX | u128::from(of) << 64 | u128::from(with))
    }

    /// Returns the index key for messages from a sender's name. Names can be reused, so `first` is the id of the first account that had it.
    pub fn sender(first: u64) -> Self {
        Self(Self::SENDER | u128::from(first))
    }

    /// Returns the index key for the messages of the hour in which `time` lies, and a position: the tenths of a second since it began.
    pub fn time(time: Millis) -> (Self, u16) {
        const HOUR_MILLIS: u64 = 3_600_000;
        (Self(Self::HOUR | u128::from(time.0 / HOUR_MILLIS)), (time.0 % HOUR_MILLIS / 100) as u16)
    }

    fn is_from_text(self) -> bool {
        self > Self::HAS_LINK
    }

    pub fn only(self) -> WordRanges {
        self..=self
    }
}

/// Returns whether any wanted range overlaps `first..=last`.
pub(super) fn overlaps(wanted: &[WordRanges], first: Word, last: Word) -> bool {
    wanted.get(wanted.partition_point(|words| *words.end() < first)).is_some_and(|words| *words.start() <= last)
}

/// The posting lists of one segment, in memory.
#[derive(Debug)]
pub(super) struct PostingLists {
    /// The id relative to which the first message of each list is encoded.
    base: u64,
    lists: HashMap<Word, PostingList>,
    /// The keys that are not from texts. Nearly every search needs ranges of them, which would otherwise take a scan of all words.
    sorted_keys: BTreeSet<Word>,
    bytes: usize,
}

/// One word's encoded posting list. Each occurrence is the difference from the previous id, and the position. An edited message is added
/// late, so a difference can be negative.
#[derive(Debug)]
struct PostingList {
    last: u64,
    bytes: Vec<u8>,
}

/// The packed posting lists of consecutive words. Each is stored as the part of its word that differs from the previous word, the list's
/// length, and the list.
pub(super) struct Block {
    /// The start of the range of words that the block covers. The range begins directly after that of the previous block.
    pub first: Word,
    /// The end of that range, which is the block's last word, or [`Word::MAX`] in the last block.
    pub last: Word,
    pub bytes: Vec<u8>,
}

impl PostingLists {
    pub fn new(base: u64) -> Self {
        Self { base, lists: HashMap::default(), sorted_keys: BTreeSet::new(), bytes: 0 }
    }

    /// Returns the approximate memory that the lists take, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes + WORD_BYTES * self.lists.len()
    }

    pub fn add(&mut self, word: Word, id: MessageId, position: u16) {
        let list = self.lists.entry(word).or_insert_with(|| {
            if !word.is_from_text() {
                self.sorted_keys.insert(word);
            }
            PostingList { last: self.base, bytes: Vec::new() }
        });
        let distance = id.0.wrapping_sub(list.last).cast_signed();
        let before = list.bytes.len();
        put(&mut list.bytes, (distance << 1 ^ distance >> 63).cast_unsigned());
        put(&mut list.bytes, position.into());
        list.last = id.0;
        self.bytes += list.bytes.len() - before;
    }

    /// Returns the encoded posting lists of the wanted words.
    pub fn of(&self, wanted: &[WordRanges]) -> EncodedLists {
        let mut found = EncodedLists::default();
        let mut add = |list: &PostingList| found.push(&list.bytes);
        for words in wanted {
            if words.start() == words.end() {
                self.lists.get(words.start()).into_iter().for_each(&mut add);
            } else if words.start().is_from_text() {
                self.lists.iter().filter(|(word, _)| words.contains(word)).for_each(|(_, list)| add(list));
            } else {
                self.sorted_keys.range(words.clone()).for_each(|key| add(&self.lists[key]));
            }
        }
        found
    }

    /// Packs all posting lists into blocks, in the order of their words. Together the blocks cover all possible words, so there is at least
    /// one.
    pub fn blocks(&self) -> Vec<Block> {
        let mut sorted: Vec<(Word, &[u8])> = self.lists.iter().map(|(word, list)| (*word, &*list.bytes)).collect();
        sorted.sort_unstable_by_key(|(word, _)| *word);
        let mut blocks: Vec<Block> = Vec::new();
        for (word, list) in sorted {
            match blocks.last_mut() {
                Some(block) if block.bytes.len() + list.len() <= BLOCK_BYTES => block.push(word, list),
                previous => {
                    let first = previous.map_or(Word::MIN, |previous| Word(previous.last.0 + 1));
                    let mut block = Block { first, last: Word::MIN, bytes: Vec::with_capacity(BLOCK_BYTES) };
                    block.push(word, list);
                    blocks.push(block);
                }
            }
        }
        match blocks.last_mut() {
            Some(block) => block.last = Word::MAX,
            None => blocks.push(Block { first: Word::MIN, last: Word::MAX, bytes: Vec::new() }),
        }
        blocks
    }
}

impl Block {
    fn push(&mut self, word: Word, list: &[u8]) {
        let shared = (word.0 ^ self.last.0).leading_zeros() as usize / 8;
        let own = &word.0.to_be_bytes()[shared..Word::BYTES - word.0.trailing_zeros() as usize / 8];
        self.bytes.push((shared << 4 | (own.len() - 1)) as u8);
        self.bytes.extend_from_slice(own);
        put(&mut self.bytes, list.len() as u64);
        self.bytes.extend_from_slice(list);
        self.last = word;
    }
}

/// Decodes the bytes of a [`Block`], and appends the lists of the wanted words to `lists`. Returns `None` if the bytes are malformed.
pub(super) fn unpack(mut block: &[u8], wanted: &[WordRanges], lists: &mut EncodedLists) -> Option<()> {
    let mut bytes = [0; Word::BYTES];
    while let Some(lengths) = block.split_off_first() {
        let shared = usize::from(lengths >> 4);
        let own = block.split_off(..=usize::from(lengths & 15))?;
        bytes[shared..].fill(0);
        bytes.get_mut(shared..shared + own.len())?.copy_from_slice(own);
        let word = Word(u128::from_be_bytes(bytes));
        let length = take(&mut block)?;
        let list = block.split_off(..usize::try_from(length).ok()?)?;
        if overlaps(wanted, word, word) {
            lists.push(list);
        }
    }
    Some(())
}

/// One occurrence of a word: the message, and the word's position in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Posting {
    pub message: MessageId,
    pub position: u64,
}

impl Posting {
    /// Returns the position of the following word in the same message.
    pub fn next(self) -> Self {
        Self { position: self.position + 1, ..self }
    }
}

/// Some posting lists of one segment, one after the other.
#[derive(Debug, Default)]
pub(super) struct EncodedLists {
    bytes: Vec<u8>,
    /// Where each list ends.
    ends: Vec<usize>,
}

impl EncodedLists {
    fn push(&mut self, list: &[u8]) {
        self.bytes.extend_from_slice(list);
        self.ends.push(self.bytes.len());
    }

    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Visits all occurrences, list by list. The ids are relative to `base`.
    #[inline]
    pub fn visit(&self, base: u64, mut visit: impl FnMut(Posting)) {
        let mut start = 0;
        for &end in &self.ends {
            let mut rest = &self.bytes[start..end];
            let mut id = base;
            while let Some((distance, position)) = take_pair(&mut rest) {
                id = id.wrapping_add(distance >> 1 ^ (distance & 1).wrapping_neg());
                visit(Posting { message: MessageId(id), position });
            }
            start = end;
        }
    }
}

/// Removes two numbers from the front of `bytes`. In the long lists, both usually take one byte.
#[inline]
fn take_pair(bytes: &mut &[u8]) -> Option<(u64, u64)> {
    match **bytes {
        [first, second, ref rest @ ..] if (first | second) < 0x80 => {
            *bytes = rest;
            Some((first.into(), second.into()))
        }
        _ => Some((take(bytes)?, take(bytes)?)),
    }
}
