//! Registers an IRC connection, from its first line to the welcome: capabilities, the three ways to log in, and `REGISTER`.
//!
//! A client gets 904 or 464 only for a login that is refused for good, because bouncers never try again after these. It never gets 433,
//! because it would try the name with a `_`, and so create an account.

use base64ct::{Base64, Encoding};
use chat::{ErrCode, Name, OkLine};
use plainsong_client::{FinalLine, Verdict};

use super::{Dialog, REQUEST_TIMEOUT, ReplyResult, account_name, code, refusal, refusal_text};
use crate::caps::Caps;
use crate::line::IrcLine;
use crate::numerics::*;
use crate::text::cut;
use crate::writer::{HOST, USER};

/// The length of a full chunk of a SASL response. Another chunk follows one of this length.
const SASL_PART_BYTES: usize = 400;
const SASL_BYTES_MAX: usize = 20 * SASL_PART_BYTES;
/// How many bytes of a `USER` name are kept to tell the clients of an account apart.
const USER_BYTES_MAX: usize = 64;

const VERSION: &str = concat!("plainsong-", env!("CARGO_PKG_VERSION"));
const HOW_TO_LOG_IN: &str = "log in with SASL PLAIN, or with the server password name:password";
const HOW_TO_REGISTER: &str = "to create an account, sign up in the web client, or connect without a password and send: \
                               /quote REGISTER * * password";
/// The `RPL_ISUPPORT` tokens besides `NETWORK`, one string per line. A line may have at most 13 tokens.
const SUPPORTED: [&str; 2] = [
    "CASEMAPPING=ascii CHANTYPES=# PREFIX=(ov)@+ CHANMODES=b,,,int MODES=1 NICKLEN=64 CHANNELLEN=65 TOPICLEN=300",
    "UTF8ONLY WHOX MONITOR=100 CHATHISTORY=1000 MSGREFTYPES=msgid,timestamp \
     CLIENTTAGDENY=*,-reply,-draft/reply,-draft/react,-draft/unreact,-typing \
     TARGMAX=JOIN:,PART:,PRIVMSG:4,NOTICE:4,TAGMSG:4,KICK:1,NAMES:1,WHOIS:1",
];

/// What a client has sent so far to register its connection, before the welcome.
#[derive(Default)]
pub(super) struct Registration {
    nick: Option<String>,
    user: Option<String>,
    pass: Option<String>,
    /// Whether capability negotiation is in progress, so that the welcome must wait for `CAP END`.
    negotiates: bool,
    /// The SASL response so far.
    sasl: Option<String>,
    /// Why a password was refused, in SASL or in `REGISTER`. The nickname alone does not log in after that: the person would believe
    /// that the account has this password.
    refused_password: Option<String>,
}

impl Dialog {
    pub(super) fn cap(&mut self, line: &IrcLine) {
        let verb = line.param(0).to_ascii_uppercase();
        let list = line.param(1);
        match verb.as_str() {
            "LS" => self.out.numeric("CAP", &["LS"], &Caps::offered(list.parse().is_ok_and(|level: u32| level >= 302))),
            "LIST" => {
                self.out.numeric("CAP", &["LIST"], &self.out.caps.listed());
                return;
            }
            "REQ" => {
                let requested = self.out.caps.requested(list);
                self.out.numeric("CAP", &[if requested.is_some() { "ACK" } else { "NAK" }], list);
                self.out.caps = requested.unwrap_or(self.out.caps);
            }
            "END" => {}
            _ => {
                self.out.numeric(ERR_INVALIDCAPCMD, &[line.param(0)], "CAP takes LS, LIST, REQ or END");
                return;
            }
        }
        if let Some(registration) = &mut self.registration {
            registration.negotiates = verb != "END";
        }
    }

    /// Handles `PASS`, `NICK` and `USER`.
    pub(super) fn on_registration_command(&mut self, line: &IrcLine) {
        let word = line.param(0);
        match (&mut self.registration, line.command.as_str()) {
            (None, "NICK") => {
                self.out.numeric(ERR_UNKNOWNERROR, &["NICK"], "your nickname is the name of your account")
            }
            (None, _) => self.out.numeric(ERR_ALREADYREGISTERED, &[], "you are logged in already"),
            (Some(_), "NICK") if word.is_empty() => self.out.numeric(ERR_NONICKNAMEGIVEN, &[], "NICK needs a name"),
            (Some(registration), "NICK") => registration.nick = Some(word.to_owned()),
            // Some clients send a password with blanks without a colon before it.
            (Some(registration), "PASS") => {
                registration.pass = Some(line.params.join(" ")).filter(|pass| !pass.is_empty())
            }
            (Some(_), _) if line.param(3).is_empty() => self.needs_more("USER"),
            (Some(registration), _) => registration.user = Some(cut(word, USER_BYTES_MAX).to_owned()),
        }
    }

    pub(super) async fn authenticate(&mut self, part: &str) {
        let Some(registration) = self.registration.as_mut().filter(|_| self.me.is_empty()) else {
            let number = if self.registration.is_some() { ERR_SASLALREADY } else { ERR_ALREADYREGISTERED };
            self.out.numeric(number, &[], "you are logged in already");
            return;
        };
        let response = match registration.sasl.take() {
            _ if part == "*" => {
                self.out.numeric(ERR_SASLABORTED, &[], "the login was aborted");
                return;
            }
            _ if part.len() > SASL_PART_BYTES => {
                self.refuse_sasl(ERR_SASLTOOLONG, "a part has at most 400 bytes");
                return;
            }
            None if part.eq_ignore_ascii_case("PLAIN") => {
                registration.sasl = Some(String::new());
                self.out.line_without_source("AUTHENTICATE +");
                return;
            }
            None => {
                self.out.numeric(RPL_SASLMECHS, &["PLAIN"], "is the only SASL mechanism");
                self.refuse_sasl(ERR_SASLFAIL, "set your client to SASL PLAIN");
                return;
            }
            Some(before) if before.len() >= SASL_BYTES_MAX => {
                self.refuse_sasl(ERR_SASLFAIL, "the SASL response is too long");
                return;
            }
            Some(before) if part.len() == SASL_PART_BYTES => {
                registration.sasl = Some(before + part);
                return;
            }
            Some(before) => before + if part == "+" { "" } else { part },
        };
        let plain = Base64::decode_vec(&response).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let entered = match plain.unwrap_or_default().split('\0').collect::<Vec<_>>()[..] {
            [acts_as, name, password] if acts_as.is_empty() || Name::fold(acts_as) == Name::fold(name) => {
                self.log_in("login", name, password).await
            }
            _ => {
                self.refuse_sasl(ERR_SASLFAIL, "SASL PLAIN takes the name and the password of one account");
                return;
            }
        };
        match entered {
            Ok(()) => {
                self.send_logged_in();
                self.out.numeric(RPL_SASLSUCCESS, &[], "SASL authentication successful");
            }
            Err(last) => self.refuse_sasl(ERR_SASLFAIL, &refusal_text(&last)),
        }
    }

    fn refuse_sasl(&mut self, number: &str, why: &str) {
        self.note_refused_password(why);
        self.out.numeric(number, &[], why);
    }

    fn note_refused_password(&mut self, why: &str) {
        if let Some(registration) = &mut self.registration {
            registration.refused_password = Some(why.to_owned());
        }
    }

    fn send_logged_in(&mut self) {
        let me = self.me.clone();
        self.out.numeric(RPL_LOGGEDIN, &[&format!("{me}!{USER}@{HOST}"), &me], &format!("you are logged in as {me}"));
    }

    /// Sends a `login` or a `create`. If the cluster does not decide in time, the connection ends, and this never returns.
    async fn log_in(&mut self, request: &str, name: &str, password: &str) -> ReplyResult<()> {
        let name = account_name(name)?;
        if password.contains(['\r', '\n', '\0']) {
            return Err(refusal(ErrCode::WrongPassword));
        }
        self.exchange.borrow_mut().login_ends_at = Some(self.now() + REQUEST_TIMEOUT);
        let entered = self.ask(format!("{request}|{name}|{password}")).await;
        if let Some(last) = entered.as_ref().err().filter(|last| matches!(last.verdict(), Verdict::Retry(_))) {
            self.end(&refusal_text(last));
            std::future::pending::<()>().await;
        }
        self.exchange.borrow_mut().login_ends_at = None;
        if let Some(OkLine::Login { undelivered, .. }) = entered?.final_line.ok_line() {
            self.undelivered.count = undelivered;
        }
        self.me = name.to_string();
        self.out.nick = name.to_string();
        self.has_password = !password.is_empty();
        Ok(())
    }

    /// Logs in with the value of `PASS`, which is either `name:password` or a password that may itself contain a colon.
    async fn log_in_by_pass(&mut self, nick: &str, pass: &str) -> ReplyResult<()> {
        if let Some((name, password)) = pass.split_once(':') {
            let entered = self.log_in("login", name, password).await;
            if entered.is_ok() || Name::fold(name) == Name::fold(nick) {
                return entered;
            }
        }
        self.log_in("login", nick, pass).await
    }

    /// Logs in to an account without a password, or creates one. A cluster that hides names does not say which of the two is needed.
    async fn log_in_by_nick(&mut self, nick: &str) -> ReplyResult<()> {
        let Err(refused) = self.log_in("login", nick, "").await else { return Ok(()) };
        match self.log_in("create", nick, "").await {
            Err(last) if code(&last) != Some(ErrCode::NameTaken) => Err(last),
            // Another connection has just created it.
            Err(_) if code(&refused) == Some(ErrCode::NoSuchUser) => self.log_in("login", nick, "").await,
            Err(_) if code(&refused) == Some(ErrCode::WrongPassword) => {
                Err(FinalLine::new(chat::Refusal::new(ErrCode::WrongPassword, "this account needs its password")))
            }
            created => created.map_err(|_| refused),
        }
    }

    /// Logs the client in and welcomes it, once it has sent `NICK` and `USER` and finished capability negotiation.
    pub(super) async fn complete_registration(&mut self) {
        let Some(registration) = self.registration.as_mut().filter(|registration| !registration.negotiates) else {
            return;
        };
        let (Some(nick), Some(user)) = (registration.nick.clone(), registration.user.clone()) else { return };
        let pass = registration.pass.clone();
        let refused_password = registration.refused_password.take();
        if registration.sasl.take().is_some() {
            self.out.numeric(ERR_SASLABORTED, &[], "the login was aborted");
        }
        let is_by_pass = self.me.is_empty() && pass.is_some();
        let entered = match (&pass, refused_password) {
            _ if !self.me.is_empty() => Ok(()),
            (Some(pass), _) => self.log_in_by_pass(&nick, pass).await,
            (None, Some(why)) => {
                self.refuse_login(&why);
                return;
            }
            (None, None) => self.log_in_by_nick(&nick).await,
        };
        match (entered, Name::fold(&nick).and_then(|name| name.check_reserved_characters())) {
            (Ok(()), _) => self.welcome(user, is_by_pass).await,
            (Err(_), Err(bad)) if pass.is_none() => {
                if let Some(registration) = &mut self.registration {
                    registration.nick = None;
                }
                self.out.numeric(ERR_ERRONEUSNICKNAME, &[&nick], &bad.to_string());
            }
            (Err(last), _) => self.refuse_login(&refusal_text(&last)),
        }
    }

    /// Ends the connection, and says how to log in and how to register.
    fn refuse_login(&mut self, why: &str) {
        let text = format!("{why}; {HOW_TO_LOG_IN}; {HOW_TO_REGISTER}");
        self.out.numeric(ERR_PASSWDMISMATCH, &[], &text);
        self.end(&text);
    }

    async fn welcome(&mut self, user: String, is_by_pass: bool) {
        self.registration = None;
        self.exchange.borrow_mut().identity = Some((self.me.clone(), user.clone()));
        // Fetch the chats before sending 001, so that a client is not welcomed by a replica without a majority.
        self.exchange.borrow_mut().login_ends_at = Some(self.now() + REQUEST_TIMEOUT);
        self.find_web_address().await;
        let chats = match self.chats().await {
            Ok(chats) => chats,
            Err(last) => {
                self.end(&refusal_text(&last));
                return;
            }
        };
        self.exchange.borrow_mut().login_ends_at = None;
        let server = self.out.server.clone();
        let me = self.me.clone();
        self.out.numeric(RPL_WELCOME, &[], &format!("Welcome to Plainsong, {me}!{USER}@{HOST}"));
        self.out.numeric(RPL_YOURHOST, &[], &format!("Your host is {server}, running version {VERSION}"));
        self.out.numeric(RPL_CREATED, &[], "This server keeps your rooms and messages while you are offline");
        self.out.addressed(RPL_MYINFO, &[&server, VERSION, "i", "binotv"], None);
        self.send_isupport();
        // After `PASS`, clients expect 001 first. Halloy still needs a 900, at which it asks for the direct messages that it has missed.
        if is_by_pass {
            self.send_logged_in();
        }
        self.motd();
        if let Err(last) = self.resume(chats, &user).await {
            self.end(&refusal_text(&last));
        }
    }

    fn send_isupport(&mut self) {
        let cluster = self.exchange.borrow().cluster.clone().unwrap_or_default();
        let escaped = |byte: u8| match byte {
            b'=' | b'\\' | 0x80.. => format!("\\x{byte:02X}"),
            _ => char::from(byte).to_string(),
        };
        let network: String = cluster.bytes().map(escaped).collect();
        for tokens in [&format!("{} NETWORK={network}", SUPPORTED[0]), SUPPORTED[1]] {
            self.out.numeric(RPL_ISUPPORT, &tokens.split(' ').collect::<Vec<_>>(), "are supported by this server");
        }
    }

    pub(super) fn motd(&mut self) {
        self.out.numeric(ERR_NOMOTD, &[], "there is no message of the day");
    }

    pub(super) fn version(&mut self) {
        let server = self.out.server.clone();
        self.out.numeric(RPL_VERSION, &[VERSION, &server], "the IRC gateway");
        self.send_isupport();
    }

    /// Handles `REGISTER account email password`. The email address is ignored.
    pub(super) async fn register(&mut self, line: &IrcLine) {
        let account = line.param(0);
        let password = line.param(2);
        let nick =
            self.registration.as_ref().filter(|_| self.me.is_empty()).map_or(Some(&self.me), |new| new.nick.as_ref());
        let Some(nick) = nick.cloned() else {
            self.out.fail(&["REGISTER", "NEED_NICK", "*"], "send NICK first: it is the name of the account");
            return;
        };
        let (code, about, why) = if password.is_empty() {
            self.needs_more("REGISTER");
            return;
        } else if account != "*" && Name::fold(account) != Name::fold(&nick) {
            ("ACCOUNT_NAME_MUST_BE_NICK", account, "the name of the account is your nickname".to_owned())
        } else if self.has_password {
            ("ALREADY_AUTHENTICATED", &*nick, "this account has a password; change it in the web client".to_owned())
        } else if let Err(bad) = Name::fold(&nick) {
            ("BAD_ACCOUNT_NAME", &*nick, bad.to_string())
        } else {
            let done = if self.me.is_empty() {
                self.log_in("create", &nick, password).await
            } else {
                self.ask(format!("passwd|{password}")).await.map(drop)
            };
            let Err(last) = done else {
                self.has_password = true;
                self.out.server_line(&["REGISTER", "SUCCESS", &self.me], Some("the account has this password now"));
                self.send_logged_in();
                return;
            };
            let code = match code(&last) {
                Some(ErrCode::NameTaken) => "ACCOUNT_EXISTS",
                Some(ErrCode::BadName) => "BAD_ACCOUNT_NAME",
                Some(ErrCode::Forbidden) | None => "TEMPORARILY_UNAVAILABLE",
                Some(_) => "UNACCEPTABLE_PASSWORD",
            };
            if matches!(code, "TEMPORARILY_UNAVAILABLE" | "UNACCEPTABLE_PASSWORD") {
                self.note_refused_password(&refusal_text(&last));
            }
            (code, &*nick, refusal_text(&last))
        };
        self.out.fail(&["REGISTER", code, about], &why);
    }
}
