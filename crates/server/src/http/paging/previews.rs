//! Recognizes requests that nobody meant to make: the link previews of chat programs, and the prefetches of browsers.
//!
//! A ping's URL is likely to be pasted into a chat just while its job is broken, and a preview would then resolve the incident.

use chat::{ErrCode, Refusal};
use hyper::Method;
use hyper::header::{HeaderMap, USER_AGENT};

/// Parts of the `User-Agent` of programs that fetch previews, in lower case. A mere `bot` would also match monitors and `certbot`.
const PREVIEW_AGENTS: [&str; 25] = [
    "applebot",
    "bingpreview",
    "developers.google.com/+/web/snippet",
    "discordbot",
    "embedly",
    // Also iMessage.
    "facebookexternalhit",
    "google-pagerenderer",
    "googleimageproxy",
    "iframely",
    "linkedinbot",
    "mastodon/",
    "mattermost-bot",
    "microsoftpreview",
    "opengraph",
    "rocket.chat",
    // Also Teams.
    "skypeuripreview",
    "slack-imgproxy",
    "slackbot",
    "synapse (bot",
    "telegrambot",
    "thelounge",
    "twitterbot",
    "viber",
    // Also Signal.
    "whatsapp",
    "zulipurlpreview",
];
/// The headers in which browsers name one of [`PURPOSES`].
const PURPOSE_HEADERS: [&str; 4] = ["sec-purpose", "purpose", "x-purpose", "x-moz"];
const PURPOSES: [&str; 3] = ["prefetch", "prerender", "preview"];

/// Refuses a preview or a prefetch. After a success, a browser would show its prefetched copy and not make the real request, and a job
/// that is mistaken for a preview would not notice.
pub fn refuse_preview(method: &Method, headers: &HeaderMap) -> Result<(), Refusal> {
    let has_any = |header: &str, words: &[&str]| {
        headers.get_all(header).iter().any(|value| {
            let value = String::from_utf8_lossy(value.as_bytes()).to_ascii_lowercase();
            words.iter().any(|word| value.contains(word))
        })
    };
    let is_prefetch = PURPOSE_HEADERS.iter().any(|header| has_any(header, &PURPOSES));
    if method != Method::POST && (is_prefetch || has_any(USER_AGENT.as_str(), &PREVIEW_AGENTS)) {
        let why = "a link preview or a prefetch does not count as a ping or an alert; if this is one, use POST";
        return Err(Refusal::new(ErrCode::Forbidden, why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(method: &Method, header: &str) -> bool {
        let (name, value) = header.split_once(": ").expect("a header");
        let headers = HeaderMap::from_iter([(name.parse().expect("a name"), value.parse().expect("a value"))]);
        refuse_preview(method, &headers).is_ok()
    }

    #[test]
    fn previews_and_prefetches_count_only_as_posts() {
        for header in [
            "User-Agent: Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)",
            "User-Agent: Mozilla/5.0 (compatible; Discordbot/2.0; +https://discordapp.com)",
            "User-Agent: Mozilla/5.0 (Windows NT 6.1; WOW64) SkypeUriPreview Preview/0.5",
            "User-Agent: Mattermost-Bot/1.1",
            "User-Agent: WhatsApp/2",
            "Sec-Purpose: prefetch;prerender",
            "X-Purpose: preview",
            "X-Moz: prefetch",
        ] {
            let counted = [Method::GET, Method::HEAD, Method::POST].map(|method| counts(&method, header));
            assert_eq!(counted, [false, false, true], "{header}");
        }
    }

    #[test]
    fn tools_and_browsers_count() {
        for agent in [
            "curl/8.5.0",
            "Wget/1.21.3",
            "borgmatic",
            "CertbotACMEClient/2.1.0",
            "Mozilla/5.0+(compatible; UptimeRobot/2.0)",
            "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5.0-preview.3",
            "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0",
        ] {
            assert!(counts(&Method::GET, &format!("User-Agent: {agent}")), "{agent}");
        }
    }
}
