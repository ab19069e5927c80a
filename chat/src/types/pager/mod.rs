//! The values that the pager stores. [`crate::pager`] defines their terms, and has all rules that read or change the state.

pub(crate) mod alert;
pub(crate) mod arrival;
mod contact;
mod duty;
mod hook_history;
mod hours;
mod incident;
mod ntfy_servers;
mod page_result;
mod phone_page;
mod records;
mod schedule;
mod severity;
mod values;
mod weekdays;

pub use alert::{Alert, AlertIdentity, AlertLink, AlertList, contains_words, shorten};
pub use arrival::Arrival;
pub use contact::{Contact, ContactMethod, ContactState, Contacts, PhoneKey, PhoneLedger, ServiceId};
pub use duty::{Announced, Duty, Hold, HoldReason, Maintenance, PersonalNotice};
pub use hook_history::{AlertArrivals, HookHistory, ResolveCopy};
pub use hours::{PagingHours, WeeklyPeriod};
pub use incident::{Incident, IncidentEvent, JobHeartbeat, Step, Timer, TriggerResult};
pub use ntfy_servers::{NtfyServer, NtfyServers};
pub use page_result::{Degraded, PageResult, ServiceFailure};
pub use phone_page::{PageRecord, PhonePage, RingingPage};
pub use records::{
    AlertId, AlertTracking, Flapping, IncidentArchive, IncidentPosition, IncidentRecord, PagingCondition,
    PendingNotice, SeenNotifications, Snooze,
};
pub use schedule::{Absence, DutyEvent, DutyEventKind, DutyRecord, FeedKey, Override, RoomPaging, Roster, Shifts};
pub use severity::{Severity, Urgency};
pub use values::{Dedup, JobName, LocalStart, TimeSpan};
pub use weekdays::Weekdays;
