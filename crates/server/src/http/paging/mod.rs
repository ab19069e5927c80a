//! The pure logic of the endpoints for on-call paging that imitate other services. `POST /rooms/ops/incidents` is not among them: it is
//! a [`Submission`](super::posts::submission::Submission), like any other `POST` of text.
//!
//! | file | decides |
//! |---|---|
//! | [`routing_key`] | the room and the account that a routing key names |
//! | [`pagerduty`] | the request and the response for an event of PagerDuty's Events API v2 |
//! | [`ping`] | the request for a job's ping, in the style of Healthchecks.io |
//! | [`previews`] | which requests only preview a ping's URL |
//! | [`calendar`] | the on-call schedule as iCalendar |

pub mod calendar;
pub mod pagerduty;
pub mod ping;
pub mod previews;
pub mod routing_key;
