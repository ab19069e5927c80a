//! Decides the responses at `http_port`, which answers the challenges of a certificate authority and sends browsers to HTTPS.

use bytes::Bytes;
use hyper::header::{ALLOW, CONTENT_TYPE, HOST, HeaderValue, LOCATION};
use hyper::http::uri::Authority;
use hyper::{Method, Request, Response, StatusCode};

use super::text;

/// The path below which a certificate authority asks for the tokens of HTTP-01 challenges (RFC 8555, section 8.3).
pub const CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";
/// The maximum length of a token. Authorities use 22 to 43 characters.
const TOKEN_BYTES_MAX: usize = 256;

/// What a replica needs to answer requests at its `http_port`.
#[derive(Clone, Debug)]
pub struct PlainHttp {
    /// The thumbprint of the cluster's ACME account key, or `None` if the certificate comes from files.
    pub thumbprint: Option<String>,
    /// The HTTPS URLs at which browsers reach this replica, without a path. A request for any other host is sent to the first.
    pub sites: Vec<String>,
}

impl PlainHttp {
    /// Returns the answer to a challenge, a redirect to HTTPS, or an error. The request's body is not needed.
    #[must_use]
    pub fn respond<B>(&self, request: &Request<B>) -> Response<Bytes> {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            // After a redirect, the script would work, and go on sending its password in plain text.
            let why = "use https:// instead of http://; if this request had a password, it was sent unencrypted";
            let mut response = text(StatusCode::METHOD_NOT_ALLOWED, why);
            response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
            return response;
        }
        let response = match request.uri().path().strip_prefix(CHALLENGE_PATH) {
            Some(token) => self.answer_challenge(token),
            None => self.redirect(request),
        };
        response.unwrap_or_else(|| text(StatusCode::NOT_FOUND, "nothing is here"))
    }

    /// The token is repeated in the response, so it must not be able to carry markup.
    fn answer_challenge(&self, token: &str) -> Option<Response<Bytes>> {
        let is_base64url = token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        let thumbprint =
            self.thumbprint.as_ref().filter(|_| is_base64url && (1..=TOKEN_BYTES_MAX).contains(&token.len()))?;
        let mut response = Response::new(Bytes::from(format!("{token}.{thumbprint}")));
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
        Some(response)
    }

    fn redirect<B>(&self, request: &Request<B>) -> Option<Response<Bytes>> {
        let asked = request.headers().get(HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
        let asked = asked.map(|authority| authority.host().to_ascii_lowercase());
        let is_asked = |site: &&String| plainsong_web::origins::host_of(site) == asked;
        let site = self.sites.iter().find(is_asked).or(self.sites.first())?;
        let path = request.uri().path_and_query().map(|path| path.as_str()).filter(|path| path.starts_with('/'));
        let location = format!("{}{}", site.trim_end_matches('/'), path.unwrap_or("/"));
        let mut response = text(StatusCode::PERMANENT_REDIRECT, format!("Plainsong is at {site}"));
        response.headers_mut().insert(LOCATION, HeaderValue::try_from(location).ok()?);
        Some(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn port(thumbprint: Option<&str>) -> PlainHttp {
        let sites = vec!["https://one.chat.example".to_owned(), "https://chat.example:8443/".to_owned()];
        PlainHttp { thumbprint: thumbprint.map(str::to_owned), sites }
    }

    fn respond(port: &PlainHttp, method: &str, host: &str, path: &str) -> Response<Bytes> {
        port.respond(&Request::builder().method(method).uri(path).header(HOST, host).body(()).expect("a request"))
    }

    #[test]
    fn any_well_formed_token_is_answered_for_any_host() {
        let answer =
            |port: &PlainHttp, token: &str| respond(port, "GET", "any.example", &format!("{CHALLENGE_PATH}{token}"));
        assert_eq!(answer(&port(Some("print")), "aZ0-_").body(), "aZ0-_.print");
        for token in ["", "a.b", "a/b", "%3Cscript%3E", &"a".repeat(TOKEN_BYTES_MAX + 1)] {
            assert_eq!(answer(&port(Some("print")), token).status(), StatusCode::NOT_FOUND, "{token}");
        }
        assert_eq!(answer(&port(None), "aZ0").status(), StatusCode::NOT_FOUND, "without `acme`");
    }

    #[test]
    fn a_browser_is_sent_to_https_under_the_same_name_and_never_to_a_foreign_site() {
        for (host, path, location) in [
            ("Chat.Example:80", "/?a=1", "https://chat.example:8443/?a=1"),
            ("one.chat.example", "/health", "https://one.chat.example/health"),
            ("evil.example", "//evil.example/", "https://one.chat.example//evil.example/"),
            ("192.0.2.1", "http://evil.example/a", "https://one.chat.example/a"),
            ("", "*", "https://one.chat.example/"),
        ] {
            let response = respond(&port(None), "GET", host, path);
            assert_eq!(response.status(), StatusCode::PERMANENT_REDIRECT);
            assert_eq!(response.headers()[LOCATION], location);
        }
    }

    #[test]
    fn a_script_that_posts_in_plain_text_is_refused_and_not_redirected() {
        let response = respond(&port(None), "POST", "chat.example", "/rooms/ops");
        assert_eq!(response.status(), StatusCode::METHOD_NOT_ALLOWED);
        assert!(!response.headers().contains_key(LOCATION));
    }
}
