//! The names that a text mentions with `@`. They are found once, before the message enters the log, because builds can differ in what
//! they take for a letter.
//!
//! Which accounts exist is known only when the entry is applied. So every name that fits is listed, and the longest one that has an
//! account is meant. In scripts without spaces a name can end after any letter: `@田中さん` lists `田中さん`, `田中さ`, `田中` and `田`.
//! After `here`, `channel` and `everyone`, the name `all` is listed too.

mod prose;
pub(super) mod scripts;
pub(crate) mod teams;

use std::fmt;

use super::name::ALL;
use super::{Name, is_cjk_punctuation, is_unspaced};
use crate::limits::{MENTION_NAMES_MAX, MENTION_UNSPACED_NAMES_MAX, MENTIONS_MAX, NAME_BYTES_MAX};
use prose::{AT_SIGNS, AtSign};
use scripts::{is_combining, is_folded_cjk, is_letter, is_spaced_letter};

/// The work budget for one text, in units of up to 100 instructions. It is enough for [`MENTIONS_MAX`] names in any script. A text that
/// needs more mentions only the names that were found until then. `benches/instructions` searches for the worst text.
const EFFORT_MAX: usize = 25_000;
/// The cost of examining one character, in units of work: first for ASCII, then for others, which need table lookups.
const LOOK: [usize; 2] = [1, 2];
/// The base cost of folding a name, in units of work. Each of its bytes adds one, or each character adds [`FOLD_CHAR`] if folding needs the
/// tables of Unicode.
const FOLD: usize = 12;
const FOLD_CHAR: usize = 22;

/// The mentions in a text: for each `@`, the candidate names that it could mean, the longest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mentions(Vec<Vec<Name>>);

/// The separator between the candidate names of one mention in the printed form. No name contains it, or `BETWEEN_MENTIONS`.
const BETWEEN_NAMES: char = '>';
const BETWEEN_MENTIONS: char = ' ';

impl Mentions {
    /// Finds the mentions of a text. An `@` in code, in a web address or inside a word is not a mention.
    pub fn of(text: &str) -> Self {
        let mut found: Vec<Vec<Name>> = Vec::new();
        // The other at signs begin with this byte in UTF-8.
        if memchr::memchr2(b'@', 0xef, text.as_bytes()).is_none() {
            return Self(found);
        }
        let mut effort = WorkBudget(EFFORT_MAX);
        for AtSign { before, after } in prose::at_signs(text) {
            if found.len() == MENTIONS_MAX || !effort.charge_char('@') || !effort.charge_char(before) {
                break;
            }
            if is_spaced_letter(before) || after.starts_with(AT_SIGNS) {
                continue;
            }
            let names = names(after, &mut effort);
            if !names.is_empty() && !found.contains(&names) {
                found.push(names);
            }
        }
        Self(found)
    }

    /// Whether the text has a mention that an earlier version of it lacked. A change to the punctuation or words after a name does not
    /// count as a new mention.
    pub fn has_new_since(&self, earlier: &Self) -> bool {
        self.0
            .iter()
            .any(|names| Self::likeliest(names).is_some_and(|name| !earlier.0.iter().any(|known| known.contains(name))))
    }

    /// Returns the candidate of one mention that its writer has most likely meant: the shortest, which has no punctuation after it.
    pub(crate) fn likeliest(names: &[Name]) -> Option<&Name> {
        // In scripts without spaces the first letter alone is listed too, and many names share it.
        names.iter().rfind(|name| name.as_str().chars().count() > 1).or(names.first())
    }

    /// Whether the text mentions nobody.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the total number of candidate names, each of which must be looked up.
    #[inline]
    pub fn names(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }

    /// Makes `@here`, `@channel` and `@everyone` ordinary names. It is for texts from webhooks, whose senders expect that. They quote code
    /// and logs, and rely on Slack's rule that only `<!here>` or `link_names` notifies a room.
    pub fn drop_aliases_of_all(&mut self) {
        for names in &mut self.0 {
            if let Some(all) = position_of_implied_all(names) {
                names.remove(all);
            }
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &[Name]> {
        self.0.iter().map(Vec::as_slice)
    }

    /// Reads what `Display` prints.
    pub(crate) fn parse(printed: &str) -> Option<Self> {
        let names = |names: &str| names.split(BETWEEN_NAMES).map(|name| Name::from_log(name).ok()).collect();
        printed.split(BETWEEN_MENTIONS).map(names).collect::<Option<_>>().map(Self)
    }
}

impl fmt::Display for Mentions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, names) in self.0.iter().enumerate() {
            for (position, name) in names.iter().enumerate() {
                let before = if position > 0 { BETWEEN_NAMES } else { BETWEEN_MENTIONS };
                if at + position > 0 {
                    write!(f, "{before}")?;
                }
                write!(f, "{name}")?;
            }
        }
        Ok(())
    }
}

/// The remaining part of [`EFFORT_MAX`] for one text. Each method charges some work, and returns whether it may be done.
struct WorkBudget(usize);

impl WorkBudget {
    fn charge_char(&mut self, char: char) -> bool {
        self.charge(LOOK[usize::from(!char.is_ascii())])
    }

    fn charge(&mut self, units: usize) -> bool {
        self.0 = self.0.saturating_sub(units);
        self.0 > 0
    }
}

/// Returns the names with which a text can begin, the longest first.
#[inline]
fn names(text: &str, effort: &mut WorkBudget) -> Vec<Name> {
    // A name can be shorter than what was typed: full-width letters are folded.
    let longest = 3 * NAME_BYTES_MAX;
    let mut names = Vec::new();
    let mut word_ends = 0;
    let mut letter_ends = 0;
    let mut needs_tables = false;
    let mut after_longest = "";
    for (at, char) in text.char_indices() {
        let (typed, rest) = text.split_at(at + char.len_utf8());
        let is_in_word = typed.len() <= longest && !char.is_whitespace() && char != '|' && !is_cjk_punctuation(char);
        if !is_in_word || word_ends == MENTION_NAMES_MAX || !effort.charge_char(char) {
            break;
        }
        needs_tables |= !char.is_ascii() && !is_folded_cjk(char);
        if is_word_end(rest) {
            word_ends += 1;
        } else if letter_ends < MENTION_UNSPACED_NAMES_MAX && is_unspaced_end(char, rest) {
            letter_ends += 1;
        } else {
            continue;
        }
        let work = if needs_tables { FOLD_CHAR * typed.chars().count() } else { typed.len() };
        if !effort.charge(FOLD + work) {
            break;
        }
        let name = if needs_tables || typed.is_ascii() {
            Name::fold_for_lookup(typed)
        } else {
            Name::from_log(&typed.to_ascii_lowercase()).ok()
        };
        if let Some(name) = name {
            names.push(name);
            after_longest = rest;
        }
    }
    // The rules must see that a slash follows, even if the rest of the path is too long for a name.
    if let Some(longest) = names.last().filter(|name| after_longest.starts_with('/') && !name.as_str().contains('/')) {
        names.extend(Name::from_log(&format!("{longest}/")).ok());
    }
    names.reverse();
    if let Some(alias) = names.iter().position(Name::is_alias_of_all)
        && !names[..alias].iter().any(is_package_name)
    {
        names.insert(alias + 1, Name::from_stored(ALL));
    }
    names
}

/// Returns whether a name is that of a software package, such as `@here/maps`.
fn is_package_name(name: &Name) -> bool {
    name.as_str().split_once('/').is_some_and(|(_, package)| package.starts_with(char::is_alphanumeric))
}

/// Returns the position of the candidate `all` that was added after an alias of it.
fn position_of_implied_all(names: &[Name]) -> Option<usize> {
    names.windows(2).position(|pair| pair[0].is_alias_of_all() && pair[1].as_str() == ALL).map(|alias| alias + 1)
}

/// Whether a word ends before this text. It goes on in `anna.k`, `anna_k`, `anna-k` and `anna@social.example`.
fn is_word_end(rest: &str) -> bool {
    let mut chars = rest.chars();
    match chars.next() {
        Some('.') => !chars.next().is_some_and(is_spaced_letter),
        Some('_' | '-') => {
            !chars.take(NAME_BYTES_MAX).find(|char| !matches!(char, '_' | '-')).is_some_and(is_spaced_letter)
        }
        Some('@') => !prose::starts_with_host(chars.as_str()),
        next => !next.is_some_and(is_letter),
    }
}

/// Whether a name can end with `last` although a letter follows, because one of the two is of a script without spaces.
fn is_unspaced_end(last: char, rest: &str) -> bool {
    let Some(next) = rest.chars().next() else { return false };
    (is_unspaced(last) || is_unspaced(next)) && is_letter(next) && !is_combining(next)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(text: &str) -> String {
        Mentions::of(text).to_string()
    }

    #[test]
    fn a_name_ends_where_a_reader_would_end_it() {
        for (text, names) in [
            ("(@anna)", "anna)>anna"),
            ("thanks @Anna.", "anna.>anna"),
            ("@anna's turn", "anna's>anna"),
            ("@anna.k", "anna.k"),
            ("@annabel", "annabel"),
            ("mail@anna.example", ""),
            ("@anna @bob, @anna", "anna bob,>bob"),
            ("@ann_a-b", "ann_a-b"),
            ("@pia\u{301}", "piá"),
            ("caffe\u{300}@anna", ""),
            ("@Ａnna ＠", "anna"),
            ("@ @@ @| @#ops", ""),
            ("@@bob", "bob"),
        ] {
            assert_eq!(printed(text), names, "{text}");
            let read = if names.is_empty() { Some(Mentions::default()) } else { Mentions::parse(names) };
            assert_eq!(read, Some(Mentions::of(text)), "{text}");
        }
    }

    #[test]
    fn each_text_of_the_table_mentions_the_accounts_that_a_reader_would_expect() {
        let accounts = ["all", "anna", "bob", "ann_a", "anna.kim", "田中", "田中太郎", "철수", "ユーザー", "สมชาย"];
        for case in include_str!("mention/cases.txt").lines().filter(|line| !line.starts_with('#')) {
            let (expected, text) = case.split_once('\t').expect("a case has a tab");
            let mentions = Mentions::of(&text.replace("\\n", "\u{2028}"));
            let meant =
                mentions.iter().filter_map(|names| names.iter().map(Name::as_str).find(|name| accounts.contains(name)));
            assert_eq!(meant.collect::<Vec<_>>().join(" "), expected.trim_start_matches('-'), "{text}");
        }
    }

    #[test]
    fn an_alias_of_all_is_a_whole_word_outside_code() {
        for text in ["@here", "@Channel: db1 is down", "(@everyone)"] {
            let mut mentions = Mentions::of(text);
            assert!(mentions.iter().flatten().any(|name| name.as_str() == ALL), "{text}");
            mentions.drop_aliases_of_all();
            assert!(!mentions.iter().flatten().any(|name| name.as_str() == ALL), "{text}");
        }
        for text in ["@hereford", "@channel-ops", "root@here", "npm install @here/maps", "`@here`", "@all"] {
            let mut mentions = Mentions::of(text);
            mentions.drop_aliases_of_all();
            assert_eq!(mentions, Mentions::of(text), "{text}");
        }
    }

    #[test]
    fn a_name_does_not_end_inside_a_decomposed_letter() {
        assert_eq!(printed("@か\u{3099}さ"), "がさ>が");
        assert_eq!(printed("@\u{110e}\u{1165}\u{11af}\u{1109}\u{116e}"), "철수>철");
    }

    #[test]
    fn only_an_edit_with_another_name_adds_a_mention() {
        for (before, after, adds) in [
            ("disk full", "@anna disk full", true),
            ("@anna disk full", "@anna @bob disk full", true),
            ("@ana disk full", "@anna disk full", true),
            ("`@all` disk full", "@all disk full", true),
            ("@田中さん", "@田村さん", true),
            ("@anna disk ful", "@Anna, disk full", false),
            ("@田中さんおねがい", "@田中さんお願い", false),
            ("@anna @bob", "@bob", false),
            ("disk full", "disk full, says root@db1", false),
        ] {
            assert_eq!(Mentions::of(after).has_new_since(&Mentions::of(before)), adds, "{after}");
        }
    }

    proptest::proptest! {
        #[test]
        fn common_cjk_letters_need_no_folding(typed in "[々ぁ-ゖァ-ー\u{4e00}-\u{9fff}가-힣a-z]{1,8}") {
            proptest::prop_assert_eq!(Name::fold_for_lookup(&typed), Name::from_log(&typed).ok());
        }

        #[test]
        fn no_text_makes_the_search_panic(text in "(@|＠|`|```|/|://|a|\\.|田| |\u{2028}){0,30}") {
            let mentions = Mentions::of(&text);
            proptest::prop_assert!(mentions.iter().count() <= text.matches(AT_SIGNS).count());
        }

        #[test]
        fn a_name_is_looked_up_as_it_is_folded(typed in r"[a-cA-CЖжΣςİıßẞǅＡｶﾞカאÅÅ\u{301}\u{323}\u{307}𐐀0.]{1,6}") {
            if let Ok(name) = Name::fold(&typed) {
                proptest::prop_assert_eq!(Name::fold_for_lookup(&typed), Some(name));
            }
        }
    }

    #[test]
    fn a_text_full_of_at_signs_yields_a_bounded_list_of_mentions() {
        let text = "@a.!,;:)('\"*+".repeat(600);
        assert!(printed(&text).len() < text.len());
        let text: String = (0..2_000).map(|n| format!("@{n} ")).collect();
        assert_eq!(Mentions::of(&text).iter().count(), MENTIONS_MAX);
    }

    #[test]
    fn the_work_limit_allows_all_mentions_of_an_ordinary_text() {
        for name in ["anna.k", "Ольга", "שרה", "田中", "Zoë"] {
            let text: String = (0..MENTIONS_MAX).map(|n| format!("@{name}{n}, ")).collect();
            let mails = "ann@chat.example ".repeat(400);
            assert_eq!(Mentions::of(&format!("{mails}{text}")).iter().count(), MENTIONS_MAX, "{name}");
        }
        let text: String = (0..MENTIONS_MAX).map(|n| format!("请@user{n}看一下这个问题，")).collect();
        assert_eq!(Mentions::of(&text).iter().count(), MENTIONS_MAX);
        assert_eq!(printed(&format!("{} @bob", "@".repeat(8_000))), "bob");
        assert_eq!(printed(&format!("{}@bob", "@anna ".repeat(1_000))), "anna bob");
    }

    /// Without a limit, such a text would block the thread that serves all clients for two seconds, and the leader would be deposed.
    #[test]
    fn a_text_that_exceeds_the_work_limit_keeps_its_first_mentions() {
        let names = printed(&format!("@anna {} @bob", "@aא!".repeat(1_600)));
        assert!(names.starts_with("anna ") && !names.contains("bob"), "{names}");
    }
}
