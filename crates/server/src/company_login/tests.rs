//! What is sent to a provider, and which of its answers count as an outage.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use chat::Password;

use super::*;

/// Starts a provider that refuses one request with each status and error code. Returns its URL, and the requests that it gets.
fn serve(refusals: &[(u16, &'static str)]) -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}/", listener.local_addr().expect("it is bound"));
    let (sender, requests) = channel();
    let refusals = refusals.to_vec();
    std::thread::spawn(move || -> std::io::Result<()> {
        for (status, code) in refusals {
            let mut stream = BufReader::new(listener.accept()?.0);
            let mut request = String::new();
            while stream.read_line(&mut request)? > "\r\n".len() {}
            let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            stream.by_ref().take(length.unwrap_or(0)).read_to_string(&mut request)?;
            sender.send(request).expect("the test is waiting");
            let body = format!(r#"{{"error":"{code}"}}"#);
            write!(stream.get_mut(), "HTTP/1.1 {status} Refused\r\ncontent-length: {}\r\n\r\n{body}", body.len())?;
        }
        Ok(())
    });
    (url, requests)
}

#[actix_macros::test]
async fn the_secret_is_sent_first_in_the_form_that_was_last_accepted() {
    let provider = Provider::new(LoginConfig::default(), Vec::new());
    let [verifier, code] = ["v", "c"].map(|text| Password::new(text).expect("it is not empty"));
    let grant = Grant { redirect_uri: "https://chat.example/".to_owned(), verifier, code };
    let (refused, accepted) = ((401, INVALID_CLIENT), (400, INVALID_GRANT));
    for (answers, expected) in [
        (&[accepted][..], &["header"][..]),
        (&[refused, refused], &["header", "body"]),
        (&[refused, accepted], &["header", "body"]),
        (&[accepted], &["body"]),
        (&[refused, accepted], &["body", "header"]),
    ] {
        let (url, requests) = serve(answers);
        provider.request_token(&Endpoints::at(&url), "s3cret", &grant).await.expect("the provider answers");
        let place = |request: String| match ["authorization: Basic", "secret=s3cret"].map(|it| request.contains(it)) {
            [true, false] => "header",
            [false, true] => "body",
            _ => panic!("{request}"),
        };
        assert_eq!(Vec::from_iter(requests.try_iter().map(place)), expected, "{answers:?}");
    }
}

#[actix_macros::test]
async fn a_provider_that_fails_or_is_overloaded_is_unavailable() {
    for (status, is_unavailable) in [(503, true), (429, true), (404, false)] {
        let (issuer, _requests) = serve(&[(status, "")]);
        let error = Provider::new(LoginConfig { issuer, ..LoginConfig::default() }, Vec::new()).page().await.err();
        assert_eq!(error.map(|error| matches!(error, ProviderError::Unavailable(_))), Some(is_unavailable), "{status}");
    }
}

#[test]
fn the_page_is_known_only_shortly_after_a_discovery() {
    let provider = Provider::new(LoginConfig { client_id: "chat".into(), ..LoginConfig::default() }, Vec::new());
    for (age, page) in [(Duration::ZERO, Some("https://id.example/?client_id=chat")), (DISCOVERY_KEPT, None)] {
        provider.discovered.replace(Some((Instant::now() - age, Endpoints::at("https://id.example/"))));
        assert_eq!(provider.known_page().as_deref(), page);
    }
}
