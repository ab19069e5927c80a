//! Parses the query string of a `POST`: the format of the body, and the sender.

use std::borrow::Cow;

use chat::limits::MESSAGE_ID_MAX;
use chat::pager::Severity;
use chat::{ErrCode, IntegrationKey, MessageId, Name, Refusal};

use super::sender::{KeyScope, PostCredentials, Sender};

/// The format of a `POST` body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BodyFormat {
    /// Plain text. A body that has the shape of an Alertmanager notification is still read as one.
    #[default]
    Text,
    /// `?alertmanager`: a notification of Prometheus' Alertmanager, or of Grafana.
    Alertmanager,
    /// `?slack`: what a program posts to an incoming webhook of Slack.
    Slack,
}

/// The query parameters of a `POST`. Their order does not matter, and unknown ones are ignored.
#[derive(Debug, Default)]
pub struct PostParameters<'q> {
    /// The body's format, which the parameter `alertmanager` or `slack` selects with any value.
    pub form: BodyFormat,
    /// The file name, if the body is a file to attach.
    pub file: Option<Cow<'q, str>>,
    /// The text of the message to which the file is attached.
    pub text: Option<Cow<'q, str>>,
    /// Whether a download asks for the preview of its file, as with `preview`.
    pub wants_preview: bool,
    /// The deduplication key of an incident.
    pub dedup: Option<Cow<'q, str>>,
    reply: Option<Cow<'q, str>>,
    /// Whether the reply is also shown in the room, as with `broadcast`.
    pub is_broadcast: bool,
    /// The severity of an incident whose body has none.
    pub severity: Option<Severity>,
    name: Option<Cow<'q, str>>,
    ticket: Option<Cow<'q, str>>,
    key: Option<Cow<'q, str>>,
}

impl<'q> PostParameters<'q> {
    /// Parses a query string.
    pub fn parse(query: Option<&'q str>) -> Self {
        let mut found = Self::default();
        for (name, value) in form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
            match &*name {
                "alertmanager" => found.form = BodyFormat::Alertmanager,
                "slack" => found.form = BodyFormat::Slack,
                "file" => found.file = Some(value),
                "text" => found.text = Some(value),
                "preview" => found.wants_preview = true,
                "reply" => found.reply = Some(value),
                "broadcast" => found.is_broadcast = true,
                "dedup" => found.dedup = Some(value),
                "severity" => found.severity = Severity::new(&value),
                "as" => found.name = Some(value),
                "key" => found.key = Some(value),
                "ticket" => found.ticket = Some(value),
                _ => {}
            }
        }
        found
    }

    /// Returns the message to which the text or the file replies, if any.
    pub fn replies_to(&self) -> Result<Option<MessageId>, Refusal> {
        let Some(digits) = &self.reply else { return Ok(None) };
        match digits.parse() {
            Ok(id) if id <= MESSAGE_ID_MAX => Ok(Some(MessageId(id))),
            _ => Err(Refusal::new(ErrCode::BadRequest, "the parameter reply takes the id of a message")),
        }
    }

    /// Finds the sender in the `Authorization` header, or else in the query. An account precedes `key=`, which earlier releases ignored.
    pub fn identify(&self, authorization: Option<&str>, scope: KeyScope<'_>) -> Result<Sender, Refusal> {
        if let Some((scheme, key)) = authorization.and_then(|header| header.split_once(' '))
            && scheme.eq_ignore_ascii_case("bearer")
            && IntegrationKey::parse(key).is_some()
        {
            return Sender::from_key(key, scope);
        }
        match (authorization, self.sender(), &self.key) {
            (None, Some(account), _) => account.map(Sender::Account),
            (None, None, Some(key)) => Sender::from_key(key, scope),
            (header, ..) => PostCredentials::parse(header).map(Sender::Account),
        }
    }

    /// Returns the sender's name and ticket from the query, if it has them, for programs that cannot set a header. A password is refused,
    /// because programs and proxies log URLs.
    pub fn sender(&self) -> Option<Result<PostCredentials, Refusal>> {
        let refused = |text: &'static str| Some(Err(Refusal::new(ErrCode::NotLoggedIn, text)));
        match (&self.name, &self.ticket) {
            (None, None) => None,
            (Some(name), Some(ticket)) if ticket.starts_with("ticket-") => {
                Some(Name::fold(name).map_err(Refusal::from).and_then(|name| PostCredentials::new(name, ticket)))
            }
            (Some(_), Some(_)) => refused("the address takes a ticket, not a password: ticket=ticket-…"),
            _ => refused("the address names a sender with both: as=NAME&ticket=ticket-…"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_read_by_their_names() {
        for (query, form) in [
            (None, BodyFormat::Text),
            (Some(""), BodyFormat::Text),
            (Some("x=alertmanager&alertmanagers"), BodyFormat::Text),
            (Some("alertmanager"), BodyFormat::Alertmanager),
            (Some("alertmanager="), BodyFormat::Alertmanager),
            (Some("alertmanager=true"), BodyFormat::Alertmanager),
            (Some("from=prometheus&alertmanager&x"), BodyFormat::Alertmanager),
            (Some("slack&as=alerts&ticket=ticket-1"), BodyFormat::Slack),
        ] {
            assert_eq!(PostParameters::parse(query).form, form, "{query:?}");
        }
    }

    #[test]
    fn an_address_names_a_sender_and_its_ticket() {
        let login = |query| {
            let sender = PostParameters::parse(Some(query)).sender()?;
            Some(sender.map(|sender| sender.login()).map_err(|refusal| refusal.code))
        };
        assert_eq!(login("slack"), None);
        assert_eq!(login("as=Alerts&ticket=ticket-1f"), Some(Ok("login|alerts|ticket-1f".to_owned())));
        assert_eq!(login("as=caf%C3%A9&ticket=ticket-1f"), Some(Ok("login|café|ticket-1f".to_owned())));
        for query in ["as=alerts", "ticket=ticket-1f", "as=alerts&ticket=secret"] {
            assert_eq!(login(query), Some(Err(ErrCode::NotLoggedIn)), "{query}");
        }
        assert_eq!(login("as=a%7Cb&ticket=ticket-1f"), Some(Err(ErrCode::BadName)));
        assert_eq!(login("as=a&ticket=ticket-1%0A4"), Some(Err(ErrCode::WrongPassword)));
    }
}
