//! What a request does, as far as a client must know to repeat it safely. Nothing is checked here: the replica refuses wrong
//! requests.

use chat::requests::name_of;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Credentials {
    pub(crate) name: String,
    pub(crate) password: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Create(Credentials),
    Login(Credentials),
    Logout,
    Delete,
    Send,
    Deliver,
    Erase,
    /// `9|id`, from the caller.
    Ack,
    /// `9|0`, which concerns only the connection.
    Manual,
    Passwd(String),
    /// A change of a room.
    Room {
        /// Whether the account is no member afterwards.
        leaves: bool,
    },
    /// An edit, an `unsend`, a reaction or a reply.
    About,
    /// A subscription to Web Push, or its end. The last one counts.
    Push,
    Ping,
    Quit,
    /// A read, or no valid request.
    Other,
}

/// Only requests of one class are unanswered at the same time. Within a class, the order in which requests take effect does not
/// matter, except for two sends (see `session`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// Changes with a key, which can be repeated.
    Keyed,
    /// Reads.
    Read,
    /// Sent when all earlier requests are answered, and answered before any later one is sent, because those would mean something else if
    /// it failed.
    Alone,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let password = self.password.as_ref().map(|_| "…");
        f.debug_struct("Credentials").field("name", &self.name).field("password", &password).finish()
    }
}

impl Credentials {
    fn parse(args: &str) -> Credentials {
        let (name, password) = args.split_once('|').unwrap_or((args, ""));
        let password = (!password.is_empty()).then(|| password.to_owned());
        Credentials { name: name.to_owned(), password }
    }

    pub(crate) fn login_line(&self) -> String {
        match &self.password {
            Some(password) => format!("login|{}|{password}", self.name),
            None => format!("login|{}", self.name),
        }
    }
}

impl Kind {
    fn parse(line: &str) -> Kind {
        let (op, args) = line.split_once('|').unwrap_or((line, ""));
        match name_of(op).unwrap_or_default() {
            "create" => Kind::Create(Credentials::parse(args)),
            "login" => Kind::Login(Credentials::parse(args)),
            "logout" => Kind::Logout,
            "delete" => Kind::Delete,
            "send" => Kind::Send,
            "deliver" => Kind::Deliver,
            "erase" => Kind::Erase,
            "ack" if args == "0" => Kind::Manual,
            "ack" => Kind::Ack,
            "ping" => Kind::Ping,
            "passwd" => Kind::Passwd(args.to_owned()),
            "join" | "set" => Kind::Room { leaves: false },
            // With a name, another member has to leave.
            "leave" => Kind::Room { leaves: args.split('|').nth(1).is_none_or(str::is_empty) },
            "end" => Kind::Room { leaves: true },
            "edit" | "unsend" | "react" | "unreact" | "reply" => Kind::About,
            "push" => Kind::Push,
            "quit" => Kind::Quit,
            _ => Kind::Other,
        }
    }

    pub(crate) fn class(&self) -> Class {
        match self {
            Kind::Send | Kind::Erase | Kind::Ack => Class::Keyed,
            Kind::Ping | Kind::Other => Class::Read,
            Kind::Create(_)
            | Kind::Login(_)
            | Kind::Logout
            | Kind::Delete
            | Kind::Deliver
            | Kind::Manual
            | Kind::Passwd(_)
            | Kind::Room { .. }
            | Kind::About
            | Kind::Push
            | Kind::Quit => Class::Alone,
        }
    }

    pub(crate) fn takes_key(&self) -> bool {
        matches!(self, Kind::Send | Kind::Erase | Kind::Ack | Kind::Room { .. } | Kind::About)
    }
}

fn split_key(line: &str) -> (Option<&str>, &str) {
    match line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')) {
        Some((key, rest)) => (Some(key), rest),
        None => (None, line),
    }
}

/// The key and the kind of a line.
pub(crate) fn read(line: &str) -> (Option<&str>, Kind) {
    let (key, rest) = split_key(line);
    (key, Kind::parse(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_names_in_any_case_are_one_request() {
        for (line, kind) in [
            ("5|bob|hi", Kind::Send),
            ("SEND|bob|hi", Kind::Send),
            ("@k|Send|bob|hi", Kind::Send),
            ("9|0", Kind::Manual),
            ("9|01", Kind::Ack),
            ("6", Kind::Deliver),
            ("6|", Kind::Deliver),
            ("@k", Kind::Other),
            ("", Kind::Other),
            ("quit", Kind::Quit),
            ("23|61|hi", Kind::About),
            ("Reply|61|hi", Kind::About),
            ("14|#ops|bob", Kind::Room { leaves: false }),
            ("Leave|#ops", Kind::Room { leaves: true }),
            ("15|#ops|", Kind::Room { leaves: true }),
            ("15|#ops|bob", Kind::Room { leaves: false }),
        ] {
            assert_eq!(read(line).1, kind, "{line}");
        }
        let who = Credentials { name: "bob".to_owned(), password: Some("a|b".to_owned()) };
        assert_eq!(read("login|bob|a|b").1, Kind::Login(who.clone()));
        assert_eq!(who.login_line(), "login|bob|a|b");
        assert_eq!(Credentials::parse("bob|").password, None);
    }

    #[test]
    fn a_password_is_not_debugged() {
        let shown = format!("{:?}", read("2|bob|geheim").1);
        assert!(shown.contains("bob") && !shown.contains("geheim"), "{shown}");
    }
}
