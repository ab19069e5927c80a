//! Detects lines that may contain a password, so that the client neither shows, stores nor sends them as messages. This module is pure.

use chat::{Request, find_password_command, requests};

use super::commands::{is_known_command, request_name};

/// Returns the position of a possible password in a line, even a mistyped one: `login alice pw`, `> /login alice pw`, `/passwd pw`.
pub(super) fn password_start(line: &str) -> Option<usize> {
    let at = login_at(line).unwrap_or(0);
    Some(at + secret_field(&line[at..])?)
}

/// Returns the byte offset of the first line in `text` that begins like a login. Several lines may have been typed and
/// arrived together. After the first line, the numeric form of a request is not recognized, because tables contain
/// numbers too.
pub(super) fn login_at(text: &str) -> Option<usize> {
    if let Some(begun) = find_password_command(text) {
        return Some(text.len() - begun.len());
    }
    let mut end = 0;
    text.split_inclusive('\n').find_map(|line| {
        end += line.len();
        let begun =
            find_password_command(line).filter(|begun| !begun.starts_with(|char: char| char.is_ascii_digit()))?;
        Some(end - begun.len())
    })
}

fn secret_field(line: &str) -> Option<usize> {
    let is_separator = |char: char| char == '|' || char.is_whitespace();
    let mut fields = Vec::new();
    let mut at = 0;
    for field in line.split_inclusive(is_separator) {
        let name = field.trim_end_matches(is_separator);
        if !name.is_empty() && !name.starts_with('@') {
            fields.push((name, at + field.len()));
        }
        at += field.len();
        let op = fields.first().map_or("", |(op, _)| op.trim_start_matches(['/', '0'])).to_lowercase();
        let names = match requests::name_of(&op).unwrap_or(&op) {
            "create" | "login" | "register" | "signin" | "signup" | "logon" => 2,
            // The token of a link is a secret, too.
            "passwd" | "password" | "redeem" => 1,
            _ if fields.is_empty() => continue,
            _ => return None,
        };
        if fields.len() == names && field.ends_with(is_separator) {
            return (at < line.len()).then_some(at);
        }
    }
    None
}

/// Returns whether a line certainly contains no password, so that it may be written to a file. Only known commands and valid requests that
/// take no password qualify.
pub(super) fn holds_no_password(line: &str) -> bool {
    const WITH_PASSWORD: [&str; 4] = ["/login", "/create", "/passwd", "/phone"];
    if line.starts_with('/') {
        let word = line.split(' ').next().unwrap_or_default();
        return is_known_command(word) && !WITH_PASSWORD.contains(&word);
    }
    match requests::parse(line, true).request {
        // The token of a link and the key of a phone are as secret as a password.
        _ if matches!(request_name(line), Some("redeem" | "company" | "link" | "contact")) => false,
        Ok(Request::Create { .. } | Request::Login { .. } | Request::Passwd { .. }) | Err(_) => false,
        Ok(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_hidden_as_soon_as_it_is_typed() {
        for line in [
            "2|alice|pw",
            "02|alice|pw",
            " 2|alice|pw",
            "2 |alice|pw",
            "@k|2|alice|pw",
            "[1] alice> 2|alice|pw",
            "\"/login alice pw",
            "/login alice\npw",
            "LOGIN|alice|pw",
            "Login alice pw",
            "/login alice pw",
            "create|alice|pw",
            "13|pw",
            "/passwd pw",
            "passwd pw",
            "redeem|pw",
        ] {
            assert_eq!(password_start(line), Some(line.len() - 2), "{line}");
        }
        assert_eq!(password_start("2|alice|a|b c"), Some(8));
        for line in ["", "5|bob|hi", "2|alice", "2|alice|", "/to login alice", "who", "1", "0|^1 2 3"] {
            assert_eq!(password_start(line), None, "{line}");
        }
    }

    #[test]
    fn a_login_in_a_later_line_is_found_but_a_table_is_not_taken_for_one() {
        assert_eq!(login_at("wait\n > /login alice\npw"), Some(8));
        assert_eq!(password_start("wait\n > /login alice\npw"), Some(21));
        assert_eq!(login_at("a\n\nb\nlogin|alice|pw"), Some(5));
        assert_eq!(login_at("\n2|alice|pw"), Some(1));
        for text in ["id|name\n1|apples\n2|pears", "a\n//login NAME\n", "a\nlogin works"] {
            assert_eq!(login_at(text), None, "{text:?}");
        }
    }

    #[test]
    fn only_lines_that_are_known_to_hold_no_password_count_as_such() {
        for line in [
            "5|bob|hi",
            "@k|SEND|bob|hi",
            "0|^a",
            "who",
            "4",
            "quit",
            "/to bob",
            "/history bob 7",
            "/list",
            "/invite bob",
        ] {
            assert!(holds_no_password(line), "{line}");
        }
        let near_misses = [
            "02|alice|pw",
            "2 |alice|pw",
            " 2|alice|pw",
            "@|2|alice|pw",
            "Login alice pw",
            "/login alice pw",
            "/Login alice pw",
            "create|alice",
            "/passwd pw",
            "13|pw",
            "redeem|link-0123456789abcdef0123456789abcdef|alice|pw",
            "@k|50|link-0123456789abcdef0123456789abcdef|alice|pw",
            "LINK|link-0123456789abcdef0123456789abcdef",
            "4|pw",
            "delete pw",
            "pw",
            "//pw",
            "logn|alice|pw",
            "",
        ];
        for line in near_misses {
            assert!(!holds_no_password(line), "{line}");
        }
    }
}
