//! Splits a text into the words that `find` compares: without case, accents, optional vowel signs and invisible characters. Punctuation
//! separates words. Each emoji is a word. So is each character of a script without spaces, so that a part of a sentence is found as a
//! phrase.
//!
//! The rules are properties of Unicode, with the tables of `regex-syntax`.

use std::sync::LazyLock;

use regex_syntax::hir::{Class, HirKind};
use unicode_normalization::UnicodeNormalization as _;

/// The characters that a search ignores, because people may leave them out or cannot see them: accents, the vowel signs of abjads, soft
/// hyphens, joiners, the Arabic stretching stroke, skin tones.
static OPTIONAL: LazyLock<Set> = LazyLock::new(|| {
    Set::new(
        r"[[\p{Mark}&&[\u{300}-\u{36f}\p{scx=Cyrillic}\p{scx=Arabic}\p{scx=Hebrew}\p{scx=Syriac}]]\p{Default_Ignorable_Code_Point}\u{640}\p{Emoji_Modifier}]",
    )
});
/// The characters that each form a word of their own: emoji, and the characters of scripts without spaces.
static SINGLE: LazyLock<Set> = LazyLock::new(|| {
    Set::new(
        r"[[[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Bopomofo}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]&&[\p{Alphabetic}\p{Number}\p{Mark}]]\p{Extended_Pictographic}\p{Regional_Indicator}]",
    )
});
/// The Korean characters. Korean attaches its particles to the end of a word, so its words match as prefixes.
static HANGUL: LazyLock<Set> = LazyLock::new(|| Set::new(r"\p{sc=Hangul}"));
/// The characters that words consist of. The apostrophes that Unicode counts as letters are excluded, because they are also typed as `'`.
static IN_WORD: LazyLock<Set> = LazyLock::new(|| Set::new(r"[\p{Alphabetic}\p{Number}\p{Mark}--[ʻʼ]]"));

/// Whether each byte is an ASCII letter or digit. A table lookup needs no branches.
const IN_ASCII_WORD: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0_u8;
    while byte.is_ascii() {
        table[byte as usize] = byte.is_ascii_alphanumeric();
        byte += 1;
    }
    table
};

/// A set of characters, stored as ranges in ascending order.
struct Set(Vec<(char, char)>);

impl Set {
    fn new(class: &str) -> Self {
        match regex_syntax::parse(class).expect("it is a constant").kind() {
            HirKind::Class(Class::Unicode(class)) => {
                Self(class.iter().map(|range| (range.start(), range.end())).collect())
            }
            other => unreachable!("{other:?} is no class"),
        }
    }

    fn has(&self, char: char) -> bool {
        self.0.get(self.0.partition_point(|(_, last)| *last < char)).is_some_and(|(first, _)| *first <= char)
    }
}

/// The class of a character, which decides where words begin and end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CharClass {
    Sign,
    Letter,
    Hangul,
    Single,
}

fn kind(char: char) -> CharClass {
    match char {
        _ if char.is_ascii_alphanumeric() => CharClass::Letter,
        _ if char.is_ascii() => CharClass::Sign,
        _ if SINGLE.has(char) => CharClass::Single,
        _ if !IN_WORD.has(char) => CharClass::Sign,
        _ if HANGUL.has(char) => CharClass::Hangul,
        _ => CharClass::Letter,
    }
}

/// Replaces a letter that has a stroke with its plain form. Unicode does not treat the stroke as an accent.
fn without_stroke(char: char) -> char {
    match char {
        'ł' => 'l',
        'ø' => 'o',
        'đ' => 'd',
        'ħ' => 'h',
        'ŧ' => 't',
        _ => char,
    }
}

/// Returns the normalized words of a text, in order. An index that was built by other rules is useless, so a change here needs a new
/// version in `storage/state/search_index/file.rs`.
pub(crate) fn terms(text: &str) -> Vec<String> {
    let mut terms = Vec::new();
    each_term(text, &mut String::new(), |term| terms.push(term.to_owned()));
    terms
}

/// Visits the words of a text, as `find` compares them. `buffer` is working space, so that a call need not allocate.
pub fn each_term(text: &str, buffer: &mut String, mut visit: impl FnMut(&str)) {
    buffer.clear();
    if text.is_ascii() {
        buffer.push_str(text);
        buffer.make_ascii_lowercase();
        let mut rest = buffer.as_str();
        let is_in_word = |byte: u8| IN_ASCII_WORD[usize::from(byte)];
        while let Some(first) = rest.bytes().position(is_in_word) {
            rest = &rest[first..];
            let end = rest.bytes().position(|byte| !is_in_word(byte)).unwrap_or(rest.len());
            visit(&rest[..end]);
            rest = &rest[end..];
        }
        return;
    }
    let mut before = CharClass::Sign;
    let add = |char: char| {
        let kind = kind(char);
        if !buffer.is_empty() && (kind != before || kind == CharClass::Single) {
            visit(buffer);
            buffer.clear();
        }
        if kind != CharClass::Sign {
            buffer.push(char);
        }
        before = kind;
    };
    let bare = text.nfkd().filter(|char| char.is_ascii() || !OPTIONAL.has(*char));
    // Letters with the same capital are the same: `ς` and `σ`, `ß` and `ss`, `ı` and `i`.
    let folded = bare.flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    folded.map(without_stroke).nfc().for_each(add);
    if !buffer.is_empty() {
        visit(buffer);
    }
}

/// Returns whether this search word matches as a prefix even without a `*`, as Korean words do.
pub(crate) fn matches_as_prefix(word: &str) -> bool {
    word.chars().next().is_some_and(|first| kind(first) == CharClass::Hangul)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Phrase;

    #[test]
    fn case_accents_and_punctuation_are_ignored() {
        for (text, words) in [
            ("Köln, KOLN!", "koln|koln"),
            ("Straße STRAẞE", "strasse|strasse"),
            ("ŁÓDŹ, Øl", "lodz|ol"),
            ("10.0.0.7", "10|0|0|7"),
            ("disk_full: /var/log", "disk|full|var|log"),
            ("障害対応 OK", "障|害|対|応|ok"),
            ("ガ", "ガ"),
            ("서울 Ёлка", "서울|елка"),
            ("ＦＵＬＬ ﬁle", "full|file"),
            ("हिन्दी", "हिन्दी"),
            (" 👀 -- #1*", "👀|1"),
        ] {
            assert_eq!(terms(text).join("|"), words, "{text}");
        }
    }

    #[test]
    fn typical_queries_match_in_each_writing_system() {
        for (habit, text, found, not_found) in [
            ("Korean particles", "서버가 죽었습니다", "서버", "버가"),
            ("Korean behind Latin", "API를 고쳤어요", "api", "ap"),
            ("Korean phrases", "서버가 죽었습니다", "서버 죽었", "죽었 서버"),
            ("Arabic vowels", "تم إيقاف الخَادِم", "الخادم", "الخاتم"),
            ("Arabic hamza and stretching", "تم إيـــقاف", "ايقاف", "قاف"),
            ("Persian half-spaces", "می\u{200c}خواهم", "میخواهم", "میخورم"),
            ("Hebrew points", "שָׁלוֹם לכולם", "שלום", "חלום"),
            ("German soft hyphens", "die Fest\u{ad}platte", "Festplatte", "Platte"),
            ("zero-width spaces", "data\u{200b}base down", "database", "base"),
            ("direction marks", "\u{200f}db\u{200e}1\u{202c} down", "db1", "db"),
            ("Japanese before a digit", "サーバー1が停止", "サーバー", "サーハー"),
            ("Japanese before a letter", "サーバーAが停止", "a", "b"),
            ("half-width kana", "ｻｰﾊﾞｰ停止", "サーバー", "停電"),
            ("Chinese", "数据库连接失败", "连接", "接连"),
            ("Greek final sigma", "Ο ΔΙΣΚΟΣ γέμισε", "δίσκος", "δίσκο"),
            ("Turkish i", "İSTANBUL ışık", "istanbul IŞIK", "istanbol"),
            ("Vietnamese", "Máy chủ đã dừng", "may chu da", "chua"),
            ("Russian stress", "Се\u{301}рвер упал", "СЕРВЕР", "север"),
            ("Ukrainian apostrophes", "обʼєкт зник", "об'єкт", "обєкти"),
            ("Thai tones", "ดิสก์ไม่เต็ม", "ไม่", "ไม้"),
            ("Hindi vowels", "सर्वर बंद है", "बंद", "बूंद"),
            ("Tamil", "சேவையகம் இயங்கவில்லை", "சேவையகம்", "சேவை"),
            ("Georgian capitals", "ᲡᲔᲠᲕᲔᲠᲘ", "სერვერი", "სერვისი"),
            ("emoji", "deployed🚀 👍🏽 ⚠\u{fe0f}", "🚀 👍 ⚠", "👎"),
            ("flags", "office 🇩🇪", "🇩🇪", "🇩🇰"),
        ] {
            let finds = |typed| Phrase { words: terms(typed), is_open: false }.is_in(&terms(text));
            assert_eq!((finds(found), finds(not_found)), (true, false), "{habit}: {:?}", terms(text));
        }
    }
}
