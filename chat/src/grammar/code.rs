//! The codes of the protocol: the exact tokens a script may test after `err`, `retry`, `note` and `bye`.
//!
//! Each code is an enum variant inside the program and becomes its token only at the edge. A token that a later
//! version adds is kept as [`Code::Later`], so that an older client still knows a final line when it sees one.

/// Declares an enum with the token of each variant, so that the two cannot drift apart.
macro_rules! tokens {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $token:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum $name { $($(#[$variant_doc])* $variant,)+ }

        impl $name {
            /// Every variant, in the order of the declaration.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)+];

            /// The exact token on the wire.
            #[inline]
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $token,)+ }
            }

            /// Returns the variant with this token, or `None` if this version does not know the token.
            pub fn from_token(token: &str) -> Option<Self> {
                match token { $($token => Some(Self::$variant),)+ _ => None }
            }
        }

        impl ::std::fmt::Display for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}
pub(crate) use tokens;

/// Declares an enum of protocol codes like `tokens!`, and adds conversions to `Code`, which can also hold the token of a later version.
macro_rules! codes {
    ($(#[$doc:meta])* $name:ident $variants:tt) => {
        tokens! { $(#[$doc])* $name $variants }

        impl From<$name> for Code<'_, $name> {
            fn from(code: $name) -> Self {
                Code::Known(code)
            }
        }

        impl<'a> Code<'a, $name> {
            /// Converts a token into a code. A token that this version does not know becomes `Code::Later`.
            pub fn from_token(token: &'a str) -> Self {
                $name::from_token(token).map_or(Code::Later(token), Code::Known)
            }

            /// The exact token on the wire.
            #[inline]
            pub fn as_str(&self) -> &'a str {
                match self {
                    Code::Known(code) => code.as_str(),
                    Code::Later(token) => token,
                }
            }
        }
    };
}
pub(crate) use codes;

/// A protocol code that was read from a line, and that this version may not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code<'a, C> {
    /// A code that this version knows.
    Known(C),
    /// An unknown token, presumably from a later version.
    Later(&'a str),
}

impl<C: Copy> Code<'_, C> {
    /// Returns the code if this version knows it.
    pub fn known(&self) -> Option<C> {
        match self {
            Code::Known(code) => Some(*code),
            Code::Later(_) => None,
        }
    }
}

codes! {
    /// Why a request was refused; nothing was changed.
    ErrCode {
        /// The line is not a valid request: its request type is unknown, an argument is missing or superfluous, or a
        /// number or the idempotency key is malformed.
        BadRequest = "BAD_REQUEST",
        /// The request line was longer than the limit, and was skipped.
        TooLong = "TOO_LONG",
        /// The line was not UTF-8.
        NotUtf8 = "NOT_UTF8",
        /// The name is not valid for an account or a room.
        BadName = "BAD_NAME",
        /// The text holds a control character other than tab.
        BadText = "BAD_TEXT",
        /// The regex does not compile, or is too big.
        BadRegex = "BAD_REGEX",
        /// An account has this name already.
        NameTaken = "NAME_TAKEN",
        /// No account has this name.
        NoSuchUser = "NO_SUCH_USER",
        /// The password is wrong, missing, or given for an account without one.
        WrongPassword = "WRONG_PASSWORD",
        /// The connection is not logged in.
        NotLoggedIn = "NOT_LOGGED_IN",
        /// The account's mailbox has no message with this id.
        NoSuchMessage = "NO_SUCH_MESSAGE",
        /// The recipient has reached the limit on undelivered messages.
        MailboxFull = "MAILBOX_FULL",
        /// The idempotency key was already used for a different request.
        KeyReused = "KEY_REUSED",
        /// The request is not allowed: only a room's owner may do it, the room is private, a password is required, sign-up is closed, or
        /// the connection logged in with a ticket.
        Forbidden = "FORBIDDEN",
        /// No room has this name.
        NoSuchRoom = "NO_SUCH_ROOM",
        /// The account is not in the room.
        NotAMember = "NOT_A_MEMBER",
        /// A limit is reached, such as that on the members of a room, or on the rooms of an account.
        TooMany = "TOO_MANY",
    }
}

codes! {
    /// Why a request was not done, though it may work later.
    RetryCode {
        /// The replica cannot reach a majority of the cluster. The request had no effect.
        NoQuorum = "NO_QUORUM",
        /// A majority of the cluster is reachable, but there is no leader yet. The request had no effect.
        NoLeader = "NO_LEADER",
        /// The request was submitted to the log, but the leader was lost before it answered. This is the only code that
        /// means that the request may have taken effect.
        Unknown = "UNKNOWN",
        /// An internal queue is full.
        Busy = "BUSY",
        /// The client has made too many attempts, and must wait before the next one.
        SlowDown = "SLOW_DOWN",
        /// The replica is shutting down.
        Draining = "DRAINING",
        /// The replica's disk is full.
        DiskFull = "DISK_FULL",
        /// The cluster is available, but this replica is catching up or does not have the requested file yet.
        NotReady = "NOT_READY",
        /// The cluster is being upgraded: not all replicas know this request yet.
        Upgrading = "UPGRADING",
    }
}

codes! {
    /// What a `note` line reports. The server sends such a line without a request.
    NoteCode {
        /// The replica lost its quorum.
        NoQuorum = "NO_QUORUM",
        /// The replica cannot reach the leader, but other replicas can. Clients should connect to another replica.
        NoLeader = "NO_LEADER",
        /// The replica serves again, after `NO_QUORUM` or `NO_LEADER`.
        QuorumBack = "QUORUM_BACK",
        /// The account was deleted elsewhere; the connection is logged out.
        LoggedOut = "LOGGED_OUT",
        /// Room events were not pushed because the connection had fallen behind. The client should fetch again what it displays.
        EventsMissed = "EVENTS_MISSED",
    }
}

codes! {
    /// Why the server closes a connection.
    ByeCode {
        /// The connection never logged in, and was silent for too long.
        Idle = "IDLE",
        /// The replica is shutting down.
        Draining = "DRAINING",
        /// The replica has as many connections as allowed.
        TooManyConnections = "TOO_MANY_CONNECTIONS",
        /// The client sent requests far faster than the allowed rate.
        Flood = "FLOOD",
        /// The client sent an HTTP request to a port that does not serve HTTP.
        NotHttp = "NOT_HTTP",
        /// This replica was removed from the cluster, and shuts down.
        Removed = "REMOVED",
        /// The port speaks TLS, and the peer does not.
        NotTls = "NOT_TLS",
        /// The replica's disk is full, so that it misses new messages.
        DiskFull = "DISK_FULL",
        /// The operator has suspended the account.
        Forbidden = "FORBIDDEN",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The tokens of the protocol page, copied as they stand there.
    const ERR: &str = "BAD_REQUEST TOO_LONG NOT_UTF8 BAD_NAME BAD_TEXT BAD_REGEX NAME_TAKEN NO_SUCH_USER \
        WRONG_PASSWORD NOT_LOGGED_IN NO_SUCH_MESSAGE MAILBOX_FULL KEY_REUSED FORBIDDEN \
        NO_SUCH_ROOM NOT_A_MEMBER TOO_MANY";
    const RETRY: &str = "NO_QUORUM NO_LEADER UNKNOWN BUSY SLOW_DOWN DRAINING DISK_FULL NOT_READY UPGRADING";
    const NOTE: &str = "NO_QUORUM NO_LEADER QUORUM_BACK LOGGED_OUT EVENTS_MISSED";
    const BYE: &str = "IDLE DRAINING TOO_MANY_CONNECTIONS FLOOD NOT_HTTP REMOVED NOT_TLS DISK_FULL FORBIDDEN";

    #[test]
    fn code_tokens_match_the_protocol() {
        fn joined<C: Copy>(all: &[C], token: fn(C) -> &'static str) -> String {
            all.iter().map(|code| token(*code)).collect::<Vec<_>>().join(" ")
        }
        assert_eq!(joined(ErrCode::ALL, ErrCode::as_str), ERR);
        assert_eq!(joined(RetryCode::ALL, RetryCode::as_str), RETRY);
        assert_eq!(joined(NoteCode::ALL, NoteCode::as_str), NOTE);
        assert_eq!(joined(ByeCode::ALL, ByeCode::as_str), BYE);
    }

    #[test]
    fn a_token_reads_back_as_its_code() {
        for code in ErrCode::ALL {
            assert_eq!(ErrCode::from_token(code.as_str()), Some(*code));
        }
        assert_eq!(Code::<ErrCode>::from_token("NOT_YET_INVENTED"), Code::Later("NOT_YET_INVENTED"));
        assert_eq!(Code::<RetryCode>::from_token("UNKNOWN"), Code::Known(RetryCode::Unknown));
    }
}
