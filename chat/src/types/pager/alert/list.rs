//! The alerts of one notification, and their form in the log and the state: `key=value` fields, each of which ends with a tab.
//!
//! ```text
//! firing=81→name=HostDown→title=HostDown (db1)→severity=critical→label=instance|db1→link=Runbook|https://a.example→firing=27→unlisted=3→
//! ```

use std::fmt;

use crate::grammar::control::has_control_but_tab;
use crate::grammar::number;
use crate::limits::{ALERT_LIST_BYTES_MAX, GROUP_ALERTS_MAX, MESSAGE_ID_MAX, STORED_ALERTS_BYTES_MAX};
use crate::types::pager::{Alert, AlertIdentity, AlertLink, Severity};

/// What an alert takes that has only its identity.
const IDENTITY_BYTES: usize = "firing=\t".len() + 19;

/// The alerts of a notification, or those of them that are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertList {
    /// The later alerts of a long list have no details, and the last ones only an identity.
    pub alerts: Vec<Alert>,
    /// The number of further alerts that may be firing.
    pub unlisted: u64,
}

impl AlertList {
    /// Fits alerts to the limits. Those that are most likely to be shown must come first, and resolved ones last.
    pub fn new(alerts: impl IntoIterator<Item = Alert>, unlisted: u64) -> Self {
        let mut list = Self { alerts: Vec::new(), unlisted: unlisted.min(u32::MAX.into()) };
        let mut bytes = 0;
        for alert in alerts {
            if list.alerts.len() >= GROUP_ALERTS_MAX {
                list.unlisted += u64::from(!alert.is_resolved);
                continue;
            }
            let mut alert = alert.bounded();
            if bytes > STORED_ALERTS_BYTES_MAX {
                alert = alert.without_details();
            }
            bytes += alert.to_string().len();
            if bytes + (GROUP_ALERTS_MAX - list.alerts.len()) * IDENTITY_BYTES <= ALERT_LIST_BYTES_MAX {
                list.alerts.push(alert);
            } else if !alert.is_resolved {
                list.alerts.push(Alert { identity: alert.identity, ..Alert::default() });
                bytes = ALERT_LIST_BYTES_MAX;
            }
        }
        list
    }

    /// Returns the listed alerts that are firing.
    pub fn firing(&self) -> impl Iterator<Item = &Alert> {
        self.alerts.iter().filter(|alert| !alert.is_resolved)
    }

    /// Returns a number that is equal for lists with the same firing alerts, in any order.
    pub fn hash_of_firing(&self) -> u64 {
        self.firing()
            .filter_map(|alert| alert.identity)
            .fold(self.unlisted, |sum, identity| sum.wrapping_add(identity.0))
    }

    /// Returns the number of firing alerts, listed or not.
    pub fn firing_count(&self) -> u64 {
        self.firing().count() as u64 + self.unlisted
    }

    /// Parses the form that `Display` prints.
    pub fn parse(fields: &str) -> Option<Self> {
        if fields.len() > ALERT_LIST_BYTES_MAX || has_control_but_tab(fields) {
            return None;
        }
        let mut list = Self::default();
        let storable = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let pair = |value: &str| value.split_once('|').map(|(name, value)| (name.to_owned(), value.to_owned()));
        for field in fields.split_terminator('\t') {
            let (key, value) = field.split_once('=')?;
            match (key, list.alerts.last_mut()) {
                ("firing" | "resolved", _) => {
                    let identity = if value.is_empty() { None } else { Some(AlertIdentity(storable(value)?)) };
                    list.alerts.push(Alert { identity, is_resolved: key == "resolved", ..Alert::default() });
                }
                ("unlisted", _) => list.unlisted = storable(value).filter(|count| *count <= MESSAGE_ID_MAX / 2)?,
                ("name", Some(alert)) => value.clone_into(&mut alert.name),
                ("title", Some(alert)) => value.clone_into(&mut alert.title),
                ("severity", Some(alert)) => alert.severity = Some(Severity::parse(value)?),
                ("text", Some(alert)) => value.clone_into(&mut alert.description),
                ("label", Some(alert)) => alert.labels.push(pair(value)?),
                ("link", Some(alert)) => alert.links.push(pair(value).map(|(name, url)| AlertLink { name, url })?),
                _ => return None,
            }
        }
        (list.alerts.len() <= GROUP_ALERTS_MAX).then_some(list)
    }
}

impl Alert {
    pub(crate) fn without_details(self) -> Self {
        Self { description: String::new(), labels: Vec::new(), links: Vec::new(), ..self }
    }
}

impl fmt::Display for Alert {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = if self.is_resolved { "resolved" } else { "firing" };
        write!(f, "{state}={}\t", self.identity.map(|identity| identity.0.to_string()).unwrap_or_default())?;
        let severity = self.severity.as_ref().map_or("", Severity::as_str);
        for (key, value) in
            [("name", &*self.name), ("title", &self.title), ("severity", severity), ("text", &self.description)]
        {
            if !value.is_empty() {
                write!(f, "{key}={value}\t")?;
            }
        }
        self.labels.iter().try_for_each(|(name, value)| write!(f, "label={name}|{value}\t"))?;
        self.links.iter().try_for_each(|AlertLink { name, url }| write!(f, "link={name}|{url}\t"))
    }
}

impl fmt::Display for AlertList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.alerts.iter().try_for_each(|alert| alert.fmt(f))?;
        if self.unlisted > 0 { write!(f, "unlisted={}\t", self.unlisted) } else { Ok(()) }
    }
}
