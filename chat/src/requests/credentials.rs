//! Detects text that looks like a login, so that a password is not sent as a message by mistake. Pure.

use super::name_of;

/// The slash commands that take a password, in Plainsong's clients and in others.
const COMMANDS: [&str; 8] = ["login", "create", "passwd", "password", "register", "signin", "signup", "logon"];

/// Requests that take a password.
const REQUESTS: [&str; 4] = ["login", "create", "passwd", "redeem"];

/// Returns `text` from the start of a command or request that takes a password, if it begins with one. Such a text must not be sent as a
/// message, because it may hold the password.
///
/// - Everything in front that is no letter, digit or `/` is skipped: spaces, quotes, `>`, invisible characters. So are the key of a request
///   (`@k1|`) and a prompt of the client (`[1] alice> `).
/// - A command is one `/`, a word of `COMMANDS`, and then white space, `|` or the end. After two slashes it is a text about a command.
/// - A request is one of `REQUESTS`, by name or by number, and then `|`. A number may begin with zeros. Slashes in front do not make it a text.
///
/// ```
/// assert_eq!(chat::find_password_command(" > /login alice pw"), Some("/login alice pw"));
/// assert_eq!(chat::find_password_command("login works again"), None);
/// ```
pub fn find_password_command(text: &str) -> Option<&str> {
    let mut rest = text;
    loop {
        let (skipped, begun) = rest.split_at(rest.find(|char: char| char.is_alphanumeric() || char == '/')?);
        if takes_password(begun) {
            return Some(begun);
        }
        rest = if skipped.ends_with('@') {
            begun.split_once('|').filter(|(key, _)| !key.contains(char::is_whitespace))?.1
        } else if skipped.contains('[') {
            begun.split_once('>')?.1
        } else {
            return None;
        };
    }
}

fn takes_password(begun: &str) -> bool {
    let named = begun.trim_start_matches('/');
    let slashes = begun.len() - named.len();
    let (name, after_name) =
        named.split_at(named.find(|char: char| !char.is_ascii_alphanumeric()).unwrap_or(named.len()));
    let name = name.trim_start_matches('0');
    let is_command = slashes == 1 && COMMANDS.iter().any(|word| word.eq_ignore_ascii_case(name));
    match after_name.chars().next() {
        Some('|') => is_command || name_of(name).is_some_and(|name| REQUESTS.contains(&name)),
        next => is_command && next.is_none_or(char::is_whitespace),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_recognized_after_whitespace_quotes_prompts_and_keys() {
        for (before, login) in [
            ("", "/login alice pw"),
            ("", "/login alice\npw"),
            ("", "/login"),
            (" ", "/login alice pw"),
            ("\t\u{2028}", "/LOGIN alice pw"),
            ("\u{feff}\u{200b}\u{a0}", "/create alice pw"),
            ("\"", "/passwd pw"),
            ("> ", "/password pw"),
            ("`$ ", "/register alice pw"),
            ("[1] alice to #ops (#lunch 3)> ", "/signin alice pw"),
            ("[-] alice> ", "/login alice pw"),
            ("", "/passwd|pw"),
            ("", "login|alice|pw"),
            ("", "Create|alice"),
            ("", "passwd|pw"),
            ("", "1|alice|pw"),
            ("(", "2|alice|pw"),
            ("", "002|alice|pw"),
            ("'", "13|pw"),
            ("@k1|", "login|alice|pw"),
            ("[1]> @k1|", "2|alice|pw"),
            ("", "//login|alice|pw"),
        ] {
            assert_eq!(find_password_command(&format!("{before}{login}")), Some(login), "{before:?} before {login:?}");
        }
    }

    #[test]
    fn a_text_about_logins_is_not_taken_for_a_login() {
        for text in [
            "",
            "...",
            "login works again",
            "login: alice",
            "create a backup, please",
            "the passwd file",
            "passwd",
            "/etc/passwd",
            "/loginpage is slow",
            "/login.html is slow",
            "//login alice",
            "is it /login alice?",
            "13 | 2",
            "2 of 3",
            "12|ping",
            "21|worker",
            "3|x",
            "0|x",
            "@alice login works again",
            "@alice the count is 5|2|1",
            "[done] login works again",
            "[1] > login works again",
            "logs: 2|alice|x",
        ] {
            assert_eq!(find_password_command(text), None, "{text:?}");
        }
    }

    #[test]
    fn scanning_a_long_run_of_prompts_or_keys_terminates() {
        assert_eq!(find_password_command(&"[a>".repeat(100_000)), None);
        assert_eq!(find_password_command(&"@a|".repeat(100_000)), None);
    }
}
