//! The title, text and link of a notification, which are the same for both services. Pure.

use chat::pager::shorten;
use plainsong_replica::replica::paging::channels::Content;

use crate::actors::page_text::PageText;
use crate::actors::threads::paging_command::link;

/// Pushover takes 1,024 characters, and ntfy 4,096 bytes.
const TEXT_BYTES_MAX: usize = 1_000;
/// Pushover refuses a message with a longer link.
const LINK_BYTES_MAX: usize = 512;
const UNCONFIRMED: &str = "This phone shows no details and cannot acknowledge, because your password has changed. Sign in to Plainsong, and \
    confirm the phone under \"Set up your phone\".";

pub(super) struct Wording {
    pub title: String,
    pub text: String,
    pub link: Option<String>,
    pub runbook: Option<String>,
}

impl Wording {
    pub fn new(content: &Content, web_url: Option<&str>) -> Self {
        let plain = |title: &str, text: &str| Self {
            title: title.to_owned(),
            // Pushover refuses a blank text.
            text: shorten(
                &if text.trim().is_empty() { title } else { text.trim() }.replace('\u{2028}', "\n"),
                TEXT_BYTES_MAX,
            ),
            link: None,
            runbook: None,
        };
        match content {
            Content::Page { is_confirmed: false, .. } => {
                Self { link: web_url.map(str::to_owned), ..plain("An incident needs you", UNCONFIRMED) }
            }
            Content::Page { page, .. } => {
                let PageText { title, body, runbook } = PageText::new(page);
                let fits = |link: &String| link.len() <= LINK_BYTES_MAX;
                Self {
                    link: web_url.map(|url| link(url, &page.room, page.summary.lead)).filter(fits),
                    runbook: runbook.filter(fits),
                    ..plain(&title, &body)
                }
            }
            Content::Withheld => plain("News from Plainsong", UNCONFIRMED),
            Content::Test => plain("Test page from Plainsong", "Tap Acknowledge to finish the test."),
            Content::Notice { title, text } => plain(title, text),
            Content::Tested => plain("Acknowledged", "This phone is now tested."),
            Content::Tapped { acknowledged, paging } => {
                let (title, text) = describe_tap(*acknowledged, *paging);
                plain(title, &text)
            }
        }
    }
}

fn describe_tap(acknowledged: u64, paging: u64) -> (&'static str, String) {
    let changed = match paging {
        1 => "An incident has changed since that page, and still pages.".to_owned(),
        _ => format!("{paging} incidents have changed since that page, and still page."),
    };
    match (acknowledged, paging) {
        (0, 0) => ("Nothing to acknowledge", "Everything on that page is already resolved or acknowledged.".to_owned()),
        (1, 0) => ("Acknowledged", "You have acknowledged the incident.".to_owned()),
        (_, 0) => ("Acknowledged", format!("You have acknowledged {acknowledged} incidents.")),
        (0, _) => ("Not acknowledged", format!("{changed} Answer the newest page, or open Plainsong.")),
        _ => ("Not all acknowledged", format!("{changed} You have acknowledged {acknowledged} more.")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_tap_that_has_silenced_its_page_is_confirmed() {
        for (acknowledged, paging, title) in [
            (2, 0, "Acknowledged"),
            (0, 0, "Nothing to acknowledge"),
            (0, 1, "Not acknowledged"),
            (1, 2, "Not all acknowledged"),
        ] {
            assert_eq!(Wording::new(&Content::Tapped { acknowledged, paging }, None).title, title);
        }
    }
}
