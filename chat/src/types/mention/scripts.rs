//! Classes of characters that decide where a name in a text can begin and end.

/// Whether a character is a letter, a digit or a combining accent. `char::is_alphanumeric` takes up to 3,000 instructions.
///
/// Unicode counts the variation selectors U+FE0E and U+FE0F as accents, but they end emoji such as the warning sign.
pub(super) fn is_letter(char: char) -> bool {
    unicode_ident::is_xid_continue(char) && !matches!(char, '_' | '·' | '・' | '･' | '\u{fe0e}' | '\u{fe0f}')
}

/// Whether a character belongs to a script that puts no spaces around names: Chinese, Japanese, Korean, Thai, Lao, Tibetan, Burmese
/// or Khmer.
pub fn is_unspaced(char: char) -> bool {
    matches!(
        char,
        '\u{e00}'..='\u{109f}'
            | '\u{1100}'..='\u{11ff}'
            | '\u{1780}'..='\u{17ff}'
            | '\u{3005}'..='\u{3007}'
            | '\u{3040}'..='\u{31ff}'
            | '\u{3400}'..='\u{9fff}'
            | '\u{ac00}'..='\u{d7ff}'
            | '\u{f900}'..='\u{faff}'
            | '\u{ff66}'..='\u{ffdc}'
            | '\u{20000}'..='\u{3ffff}'
    )
}

/// Whether a character is a letter or a digit of a script that separates words by spaces.
pub(super) fn is_spaced_letter(char: char) -> bool {
    !is_unspaced(char) && is_letter(char)
}

/// Whether a letter is part of the letter before it: an accent, a vowel sign, or the vowel or final consonant of decomposed Hangul.
pub(super) fn is_combining(letter: char) -> bool {
    match letter {
        '0'..='9' | '０'..='９' => false,
        '\u{1160}'..='\u{11ff}' => true,
        _ => !unicode_ident::is_xid_start(letter),
    }
}

/// Whether a character is punctuation of Chinese or Japanese, which ends both a name and a web address.
pub fn is_cjk_punctuation(char: char) -> bool {
    matches!(
        char,
        '\u{3001}'..='\u{3004}' | '\u{3008}'..='\u{301f}' | '！' | '（' | '）' | '，' | '：' | '；' | '？' | '｡' | '､'
    )
}

/// Whether a character is a common one of Chinese, Japanese or Korean. Folding a name never changes these.
pub(super) fn is_folded_cjk(char: char) -> bool {
    matches!(char, '々' | 'ぁ'..='ゖ' | 'ァ'..='ー' | '\u{4e00}'..='\u{9fff}' | '가'..='힣')
}
