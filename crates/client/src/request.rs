//! What a request does, as far as a client must know to repeat it safely. Nothing is checked here: the replica refuses wrong
//! requests.

use chat::Name;
use chat::requests::{self, OpKind, numbers};

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct AccountLogin {
    pub(crate) name: String,
    pub(crate) password: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    Create(AccountLogin),
    Login(AccountLogin),
    /// A `redeem`, with the name and the password that it sets. Its token is not kept.
    Redeem(AccountLogin),
    Logout,
    Delete,
    Send,
    Deliver,
    Erase,
    /// An `ack|id` that the library's caller sent.
    Ack,
    /// `ack|0`, which only switches the connection to manual acknowledgement.
    Manual,
    Passwd(String),
    /// A change of a room.
    Room {
        /// Whether the account is no longer a member of the room afterwards.
        leaves: bool,
    },
    /// An edit, an `unsend`, a reaction, a reply, a `pin` or an `unpin`.
    MessageChange,
    /// A `trigger`, which may store a message.
    Trigger {
        /// The folded name of the room, or `None` if the name is invalid.
        room: Option<Name>,
    },
    /// An `acknowledge` or a `resolve`.
    Answer,
    /// `admin|invite` or `admin|reset`. Each attempt that takes effect creates another link.
    CreateLink,
    /// `integration|#room|create`.
    CreateIntegration,
    /// A `contact` that adds, confirms or removes a phone, or the removal of a `device`.
    ChangeContact,
    /// A change that needs no special handling.
    Change,
    Ping,
    Quit,
    /// A change that is repeated and pipelined like a read.
    Repeatable,
    /// A read, or an unknown request.
    Other,
}

/// How a request may be pipelined. All requests that are in flight at the same time have the same class. Within a
/// class, the order in which requests take effect does not matter, except between two `send` requests (see `session`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// A write with an idempotency key, which is safe to repeat.
    Keyed,
    /// A request that changes nothing, or that is as safe to repeat.
    Read,
    /// A request that is never pipelined: it is sent when all earlier ones are answered, and is answered before any
    /// later one is sent, because the later ones would mean something else if it failed.
    Alone,
}

impl std::fmt::Debug for AccountLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let password = self.password.as_ref().map(|_| "…");
        f.debug_struct("Credentials").field("name", &self.name).field("password", &password).finish()
    }
}

impl AccountLogin {
    fn parse(args: &str) -> AccountLogin {
        let (name, password) = args.split_once('|').unwrap_or((args, ""));
        let password = (!password.is_empty()).then(|| password.to_owned());
        AccountLogin { name: name.to_owned(), password }
    }

    pub(crate) fn login_line(&self) -> String {
        match &self.password {
            Some(password) => format!("login|{}|{password}", self.name),
            None => format!("login|{}", self.name),
        }
    }
}

impl RequestKind {
    /// Picks out the requests that affect the client's own state. All others follow from their `kind`.
    fn of(number: &str, kind: OpKind, args: &str) -> RequestKind {
        match number {
            numbers::CREATE => RequestKind::Create(AccountLogin::parse(args)),
            numbers::LOGIN => RequestKind::Login(AccountLogin::parse(args)),
            numbers::REDEEM => {
                RequestKind::Redeem(AccountLogin::parse(args.split_once('|').map_or("", |(_, who)| who)))
            }
            numbers::LOGOUT => RequestKind::Logout,
            numbers::DELETE => RequestKind::Delete,
            numbers::SEND => RequestKind::Send,
            numbers::DELIVER => RequestKind::Deliver,
            numbers::ERASE => RequestKind::Erase,
            numbers::ACK if kind == OpKind::Unkeyed => RequestKind::Manual,
            numbers::ACK => RequestKind::Ack,
            numbers::PING => RequestKind::Ping,
            numbers::PASSWD => RequestKind::Passwd(args.to_owned()),
            numbers::JOIN | numbers::SET => RequestKind::Room { leaves: false },
            // With a name, another member has to leave.
            numbers::LEAVE => RequestKind::Room { leaves: args.split('|').nth(1).is_none_or(str::is_empty) },
            numbers::END => RequestKind::Room { leaves: true },
            numbers::EDIT
            | numbers::UNSEND
            | numbers::REACT
            | numbers::UNREACT
            | numbers::REPLY
            | numbers::BROADCAST
            | numbers::FOLLOW
            | numbers::UNFOLLOW
            | numbers::PIN
            | numbers::UNPIN => RequestKind::MessageChange,
            numbers::TRIGGER => {
                RequestKind::Trigger { room: Name::fold_room(args.split('|').next().unwrap_or(args)).ok() }
            }
            numbers::ACKNOWLEDGE | numbers::RESOLVE => RequestKind::Answer,
            numbers::ADMIN if kind == OpKind::Unkeyed => RequestKind::CreateLink,
            numbers::INTEGRATION if args.split('|').nth(1) == Some("create") => RequestKind::CreateIntegration,
            numbers::CONTACT if kind == OpKind::Unkeyed && !args.starts_with("test") => RequestKind::ChangeContact,
            numbers::DEVICE if args.starts_with("remove") => RequestKind::ChangeContact,
            numbers::QUIT => RequestKind::Quit,
            _ => match kind {
                OpKind::Read => RequestKind::Other,
                OpKind::Repeatable => RequestKind::Repeatable,
                OpKind::Keyed | OpKind::Unkeyed => RequestKind::Change,
            },
        }
    }

    pub(crate) fn class(&self) -> Class {
        match self {
            RequestKind::Send | RequestKind::Erase | RequestKind::Ack => Class::Keyed,
            RequestKind::Ping | RequestKind::Repeatable | RequestKind::Other => Class::Read,
            RequestKind::Create(_)
            | RequestKind::Login(_)
            | RequestKind::Redeem(_)
            | RequestKind::Logout
            | RequestKind::Delete
            | RequestKind::Deliver
            | RequestKind::Manual
            | RequestKind::Passwd(_)
            | RequestKind::Room { .. }
            | RequestKind::MessageChange
            | RequestKind::Trigger { .. }
            | RequestKind::Answer
            | RequestKind::CreateLink
            | RequestKind::CreateIntegration
            | RequestKind::ChangeContact
            | RequestKind::Change
            | RequestKind::Quit => Class::Alone,
        }
    }

    /// Returns the account to which this request logs in, if it does. A refusal of such a request ends the previous login.
    pub(crate) fn login(&self) -> Option<&AccountLogin> {
        match self {
            RequestKind::Create(who) | RequestKind::Login(who) | RequestKind::Redeem(who) => Some(who),
            _ => None,
        }
    }

    /// Returns whether the request is refused after a login with a ticket.
    pub(crate) fn needs_password(&self) -> bool {
        matches!(
            self,
            RequestKind::Passwd(_)
                | RequestKind::Delete
                | RequestKind::CreateIntegration
                | RequestKind::ChangeContact
                | RequestKind::CreateLink
        )
    }
}

/// What the client needs to know about a request line.
pub(crate) struct Classified<'a> {
    /// The idempotency key that the line already has.
    pub(crate) key: Option<&'a str>,
    pub(crate) kind: RequestKind,
    /// Whether a key prevents the request from taking effect twice.
    pub(crate) takes_key: bool,
}

/// Splits a request line into its key, and its op with the arguments.
pub(crate) fn split(line: &str) -> (Option<&str>, (&str, &str)) {
    let (key, line) = match line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')) {
        Some((key, rest)) => (Some(key), rest),
        None => (None, line),
    };
    (key, line.split_once('|').unwrap_or((line, "")))
}

pub(crate) fn read(line: &str) -> Classified<'_> {
    let (key, (op, args)) = split(line);
    match requests::classify(op, args) {
        Some((number, kind)) => {
            Classified { key, kind: RequestKind::of(number, kind, args), takes_key: kind == OpKind::Keyed }
        }
        None => Classified { key, kind: RequestKind::Other, takes_key: false },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_recognized_by_its_number_or_its_name_in_any_case() {
        for (line, kind) in [
            ("5|bob|hi", RequestKind::Send),
            ("SEND|bob|hi", RequestKind::Send),
            ("@k|Send|bob|hi", RequestKind::Send),
            ("9|0", RequestKind::Manual),
            ("9|01", RequestKind::Ack),
            ("6", RequestKind::Deliver),
            ("6|", RequestKind::Deliver),
            ("@k", RequestKind::Other),
            ("", RequestKind::Other),
            ("quit", RequestKind::Quit),
            ("23|61|hi", RequestKind::MessageChange),
            ("Reply|61|hi", RequestKind::MessageChange),
            ("block|bob", RequestKind::Change),
            ("28|#ops|all", RequestKind::Change),
            ("notify", RequestKind::Other),
            ("notify|#ops", RequestKind::Other),
            ("read|#ops|7", RequestKind::Repeatable),
            ("push|end", RequestKind::Change),
            ("14|#ops|bob", RequestKind::Room { leaves: false }),
            ("Leave|#ops", RequestKind::Room { leaves: true }),
            ("15|#ops|", RequestKind::Room { leaves: true }),
            ("15|#ops|bob", RequestKind::Room { leaves: false }),
        ] {
            assert_eq!(read(line).kind, kind, "{line}");
        }
        let who = AccountLogin { name: "bob".to_owned(), password: Some("a|b".to_owned()) };
        assert_eq!(read("login|bob|a|b").kind, RequestKind::Login(who.clone()));
        assert_eq!(who.login_line(), "login|bob|a|b");
        assert_eq!(AccountLogin::parse("bob|").password, None);
    }

    #[test]
    fn every_change_of_on_call_paging_gets_a_key_and_no_read_does() {
        for line in [
            "set|#ops|rotation|anna,bob",
            "34|#ops|bob",
            "35|#ops|||text",
            "Acknowledge|52",
            "36|#ops",
            "37|52",
            "38|#ops|db1",
            "heartbeat|#ops|backup",
            "40|#ops|backup|0",
        ] {
            let Classified { kind, takes_key, .. } = read(line);
            assert!(takes_key && kind.class() == Class::Alone, "{line}");
        }
        for line in ["oncall|#ops", "33|#ops|2027-01-13", "incidents", "39|#ops", "heartbeat|#ops", "40|#ops|"] {
            assert_eq!(read(line).kind, RequestKind::Other, "{line}");
        }
    }

    #[test]
    fn changes_of_profiles_pins_and_accounts_get_a_key_unless_they_create_a_link() {
        for line in ["profile|name|Zoë", "43|pause|", "pin|61", "45|61", "admin|suspend|bob", "48|revoke|3"] {
            let Classified { kind, takes_key, .. } = read(line);
            assert!(takes_key && kind.class() == Class::Alone, "{line}");
        }
        for line in ["admin|invite|7d|1", "48|reset|bob", "redeem|link-1|bob|pw"] {
            let Classified { kind, takes_key, .. } = read(line);
            assert!(!takes_key && kind.class() == Class::Alone, "{line}");
        }
        for line in ["people", "whois|bob", "profile", "43|", "pins|#ops", "mentions|9", "admin|links", "link|link-1"] {
            assert_eq!(read(line).kind, RequestKind::Other, "{line}");
        }
    }

    #[test]
    fn a_setting_or_action_of_a_later_release_gets_a_key() {
        for line in ["set|#ops|colour|red", "profile|avatar|x", "admin|rename|bob|rob"] {
            assert!(read(line).takes_key, "{line}");
        }
    }

    #[test]
    fn debug_does_not_print_a_password() {
        for line in ["2|bob|geheim", "redeem|link-geheim|bob|geheim"] {
            let shown = format!("{:?}", read(line).kind);
            assert!(shown.contains("bob") && !shown.contains("geheim"), "{shown}");
        }
    }

    #[test]
    fn only_the_creation_of_an_integration_key_needs_the_password() {
        let lines = ["integration|#ops|create|page|cron", "integration|#ops|revoke|7", "integration|#ops"];
        assert_eq!(
            lines.map(read).map(|line| (line.kind.needs_password(), line.takes_key)),
            [(true, true), (false, true), (false, false)]
        );
    }
}
