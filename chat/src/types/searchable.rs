//! Folds names for a search, so that they can be typed on any keyboard. The web client does the same, and shares the test cases.

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// Returns a name without case, accents, strokes, hooks and ligatures, and with straight apostrophes.
pub(crate) fn searchable(name: &str) -> String {
    if name.is_ascii() {
        return name.to_ascii_lowercase();
    }
    let bare = name.nfkd().filter(|char| !is_combining_mark(*char));
    let mut folded = String::new();
    for letter in bare.flat_map(char::to_lowercase) {
        match plain_spelling(letter) {
            Some(plain) => folded += plain,
            None => folded.push(letter),
        }
    }
    folded
}

/// Returns what people type for a lower-case character that Unicode does not decompose.
fn plain_spelling(letter: char) -> Option<&'static str> {
    Some(match letter {
        'æ' => "ae",
        'ɓ' | 'ƀ' => "b",
        'đ' | 'ð' | 'ɗ' | 'ɖ' => "d",
        'ə' | 'ǝ' | 'ɛ' => "e",
        'ƒ' => "f",
        'ǥ' | 'ɣ' => "g",
        'ħ' => "h",
        'ı' | 'ɨ' => "i",
        'ƙ' | 'ĸ' => "k",
        'ł' | 'ƚ' => "l",
        'ŋ' | 'ɲ' => "n",
        'ø' | 'ɔ' => "o",
        'œ' => "oe",
        'ß' => "ss",
        'ŧ' => "t",
        'þ' => "th",
        'ʉ' => "u",
        'ʋ' => "v",
        'ƴ' => "y",
        'ƶ' | 'ʒ' => "z",
        'ς' => "σ",
        '’' | '‘' | 'ʼ' | 'ʻ' => "'",
        '·' | '\u{200c}' | '\u{200d}' => "",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_fold_to_what_people_type() {
        for case in include_str!("searchable/cases.txt").lines() {
            let (name, typed) = case.split_once('|').expect("a case has two fields");
            assert_eq!(searchable(name), typed);
        }
    }
}
