//! How a page ended.

use std::fmt;

use super::ContactMethod;
use crate::grammar::code::tokens;
use crate::grammar::number;

/// How a page ended. It holds none of the command's output, which can contain secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PageResult {
    /// A service that can wake the person has accepted the page.
    Accepted,
    /// A page to `@all` was accepted for some of the members.
    Partly {
        /// The number of members whose page was accepted.
        reached: u8,
        /// The number of members that were paged.
        of: u8,
    },
    /// The page was accepted, but some of its channels failed. See [`Self::despite`].
    Degraded(Degraded),
    /// The command exited with this status.
    Exited(u8),
    /// A signal ended the command.
    Killed,
    /// The command took too long.
    TimedOut,
    /// The command could not be started.
    NotStarted,
    /// The room is in `oncall.rooms`, but there is no command.
    NoCommand,
    /// All Web Push requests failed.
    PushFailed,
    /// The command does not know how to reach the person.
    NoContact,
    /// The person has no Web Push subscription.
    NoDevice,
    /// The room has no member that can be paged.
    Nobody,
    /// The person has no phone at any of the services that are set up.
    NoPhone,
    /// ntfy or Pushover did not accept the page.
    Service(ContactMethod, ServiceFailure),
}

/// The failed channels of an accepted page. ntfy accepts a page even without a subscriber, which would hide a failure of Pushover.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Degraded {
    /// The numbers of [`PageResult::Partly`], if not everybody was reached.
    members: Option<(u8, u8)>,
    ntfy: Option<ServiceFailure>,
    pushover: Option<ServiceFailure>,
    command: Option<CommandFailure>,
}

impl Degraded {
    fn acceptance(self) -> PageResult {
        self.members.map_or(PageResult::Accepted, |(reached, of)| PageResult::Partly { reached, of })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum CommandFailure {
    Exited(u8),
    Killed,
    TimedOut,
    NotStarted,
    NotSet,
}

tokens! {
    /// Why a request to ntfy or Pushover has failed.
    ServiceFailure {
        /// There was no connection, or no answer in time.
        NoAnswer = "no-answer",
        /// The answer was a server error, or could not be understood.
        Broken = "broken",
        /// The replica has no settings for the service, or cannot read its token.
        NotSetUp = "not-set-up",
        /// Too many requests were made in a short time.
        RateLimit = "rate-limit",
        /// The messages for this day or month are used up.
        Quota = "quota",
        /// The service does not know the person's key, or the person has no device.
        InvalidKey = "invalid-key",
        /// The service does not accept the operator's token.
        InvalidToken = "invalid-token",
        /// The service has refused the request for another reason.
        Refused = "refused",
        /// The service's certificate is not trusted. It needs [`crate::Feature::ServiceHealth`].
        Certificate = "certificate",
        /// A repeat was not sent, because the rest of the quota is kept for new incidents. It needs that feature too.
        Reserved = "reserved",
        /// The operator's account has not accepted the service's new terms. It needs [`crate::Feature::UnacceptedTerms`].
        Terms = "terms",
    }
}

impl ServiceFailure {
    /// Returns whether the service has answered with a status from 400 to 499.
    pub fn is_refusal(self) -> bool {
        !matches!(self, Self::NoAnswer | Self::Broken | Self::NotSetUp | Self::Certificate | Self::Reserved)
    }

    fn reason(self, method: ContactMethod) -> String {
        let service = method.title();
        match self {
            Self::NoAnswer => format!("{service} did not answer"),
            Self::Broken => format!("{service} answered with an error"),
            Self::NotSetUp => format!("oncall.{method} is not set, or its token cannot be read"),
            Self::RateLimit => format!("the {service} rate limit is reached"),
            Self::Quota => format!("the {service} message quota is exhausted"),
            Self::InvalidKey => format!("the {service} user key is invalid, or has no device"),
            Self::InvalidToken => format!("the operator's {service} token is missing or invalid"),
            Self::Refused => format!("{service} refused the request"),
            Self::Certificate => format!("the {service} certificate is not trusted"),
            Self::Reserved => format!("the rest of today's {service} quota is kept for new incidents"),
            Self::Terms => format!("the operator's {service} account has not accepted the new terms of service"),
        }
    }
}

impl PageResult {
    /// Returns whether somebody can have been woken. Any other result counts as a failure.
    pub fn is_accepted(self) -> bool {
        matches!(self, Self::Accepted | Self::Partly { .. } | Self::Degraded(_))
    }

    /// Adds a channel's failure to an accepted result. With any other two results, it returns `self`.
    #[must_use]
    pub fn despite(self, failure: Self) -> Self {
        let mut degraded = match self {
            Self::Accepted => Degraded::default(),
            Self::Partly { reached, of } => Degraded { members: Some((reached, of)), ..Degraded::default() },
            Self::Degraded(degraded) => degraded,
            _ => return self,
        };
        match failure {
            Self::Service(ContactMethod::Ntfy, cause) => degraded.ntfy = Some(cause),
            Self::Service(ContactMethod::Pushover, cause) => degraded.pushover = Some(cause),
            Self::Exited(status) => degraded.command = Some(CommandFailure::Exited(status)),
            Self::Killed => degraded.command = Some(CommandFailure::Killed),
            Self::TimedOut => degraded.command = Some(CommandFailure::TimedOut),
            Self::NotStarted => degraded.command = Some(CommandFailure::NotStarted),
            Self::NoCommand => degraded.command = Some(CommandFailure::NotSet),
            _ => return self,
        }
        Self::Degraded(degraded)
    }

    /// Returns the failures that [`Self::despite`] has added.
    pub fn failed_channels(self) -> Vec<Self> {
        let Self::Degraded(Degraded { ntfy, pushover, command, .. }) = self else { return Vec::new() };
        let ntfy = ntfy.map(|cause| Self::Service(ContactMethod::Ntfy, cause));
        let pushover = pushover.map(|cause| Self::Service(ContactMethod::Pushover, cause));
        let command = command.map(|cause| match cause {
            CommandFailure::Exited(status) => Self::Exited(status),
            CommandFailure::Killed => Self::Killed,
            CommandFailure::TimedOut => Self::TimedOut,
            CommandFailure::NotStarted => Self::NotStarted,
            CommandFailure::NotSet => Self::NoCommand,
        });
        [ntfy, pushover, command].into_iter().flatten().collect()
    }

    /// Returns whether nothing is broken, but no way to reach a person has been set up.
    pub fn is_unreachable(self) -> bool {
        matches!(self, Self::NoContact | Self::NoDevice | Self::NoPhone | Self::Nobody)
    }

    /// Explains the result to people. It is empty if there is nothing to explain.
    pub fn reason(self) -> String {
        match self {
            Self::Accepted => String::new(),
            Self::Partly { reached, of } => format!("{reached} of {of} members"),
            Self::Degraded(degraded) => {
                let members = degraded.members.map(|_| degraded.acceptance());
                let causes = Vec::from_iter(self.failed_channels().into_iter().map(Self::reason)).join("; ");
                let prefix = members.map_or_else(String::new, |partly| format!("{}, ", partly.reason()));
                format!("{prefix}not by every method ({causes})")
            }
            Self::Exited(status) => format!("the command exited with status {status}"),
            Self::Killed => "the command was killed".to_owned(),
            Self::TimedOut => "the command timed out".to_owned(),
            Self::NotStarted => "the command could not be started".to_owned(),
            Self::NoCommand => "oncall.command is not set".to_owned(),
            Self::PushFailed => "no push service accepted the page".to_owned(),
            Self::NoContact => "the command has no contact for this person".to_owned(),
            Self::NoDevice => "no device has notifications turned on".to_owned(),
            Self::NoPhone => "no phone is set up for this person".to_owned(),
            Self::Service(method, failure) => failure.reason(method),
            Self::Nobody => "the room has nobody to page".to_owned(),
        }
    }

    /// Returns the word with which the protocol shows the result.
    pub fn outcome(self) -> &'static str {
        match self {
            _ if self.is_accepted() => "accepted",
            _ if self.is_unreachable() => "unreachable",
            _ => "failed",
        }
    }

    /// Parses the form that `Display` prints.
    pub fn parse(word: &str) -> Option<Self> {
        let mut parts = word.split('+').map(Self::parse_part);
        let first = parts.next()??;
        parts.try_fold(first, |result, failure| Some(result.despite(failure?)).filter(|added| *added != result))
    }

    fn parse_part(word: &str) -> Option<Self> {
        let byte = |digits| u8::try_from(number::parse(digits)?).ok();
        Some(match word.split(':').collect::<Vec<_>>()[..] {
            ["accepted"] => Self::Accepted,
            ["partly", reached, of] => Self::Partly { reached: byte(reached)?, of: byte(of)? },
            ["exited", status] => Self::Exited(byte(status)?),
            ["killed"] => Self::Killed,
            ["timed-out"] => Self::TimedOut,
            ["not-started"] => Self::NotStarted,
            ["no-command"] => Self::NoCommand,
            ["push-failed"] => Self::PushFailed,
            ["no-contact"] => Self::NoContact,
            ["no-device"] => Self::NoDevice,
            ["nobody"] => Self::Nobody,
            ["no-phone"] => Self::NoPhone,
            [method, failure] => {
                Self::Service(ContactMethod::from_token(method)?, ServiceFailure::from_token(failure)?)
            }
            _ => return None,
        })
    }
}

/// Prints the word for the log, the state and the links between replicas.
impl fmt::Display for PageResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Accepted => "accepted",
            Self::Partly { reached, of } => return write!(f, "partly:{reached}:{of}"),
            Self::Degraded(degraded) => {
                write!(f, "{}", degraded.acceptance())?;
                return self.failed_channels().iter().try_for_each(|failure| write!(f, "+{failure}"));
            }
            Self::Exited(status) => return write!(f, "exited:{status}"),
            Self::Killed => "killed",
            Self::TimedOut => "timed-out",
            Self::NotStarted => "not-started",
            Self::NoCommand => "no-command",
            Self::PushFailed => "push-failed",
            Self::NoContact => "no-contact",
            Self::NoDevice => "no-device",
            Self::Nobody => "nobody",
            Self::NoPhone => "no-phone",
            Self::Service(method, failure) => return write!(f, "{method}:{failure}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::PageResult::{self, *};

    #[test]
    fn each_result_is_read_back_and_has_its_word_in_the_protocol() {
        let accepted = [Accepted, Partly { reached: 1, of: 100 }];
        let quota = Service(crate::pager::ContactMethod::Pushover, super::ServiceFailure::Quota);
        let failed = [quota, Exited(255), Killed, TimedOut, NotStarted, NoCommand, PushFailed];
        let unreachable = [NoContact, NoDevice, NoPhone, Nobody];
        for (word, results) in [("accepted", &accepted[..]), ("failed", &failed), ("unreachable", &unreachable)] {
            for result in results {
                assert_eq!(PageResult::parse(&result.to_string()), Some(*result));
                assert_eq!(result.outcome(), word, "{result}");
            }
        }
        assert_eq!(["", "exited", "exited:256", "accepted:1"].map(PageResult::parse), [None; 4]);
    }

    #[test]
    fn an_accepted_result_keeps_its_failed_channels() {
        let word = "partly:1:2+ntfy:no-answer+exited:7";
        let result = PageResult::parse(word).expect("a result");
        assert_eq!((result.to_string().as_str(), result.outcome()), (word, "accepted"));
        assert_eq!(
            result.reason(),
            "1 of 2 members, not by every method (ntfy did not answer; the command exited with status 7)"
        );
        assert_eq!(["accepted+", "accepted+no-contact", "killed+exited:1"].map(PageResult::parse), [None; 3]);
    }
}
