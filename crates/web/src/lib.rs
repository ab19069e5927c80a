//! The Plainsong web client's assets, embedded in the binary, and the HTTP headers with which they are served.
//!
//! The client is the HTML, CSS and JavaScript in the folder `assets`. The build script joins its scripts and compresses each file, so
//! serving one costs no work that grows with its size. `file` finds the asset for a URL path, and `Asset::respond` answers a request for
//! it. The module `origins` decides which web pages may connect to a replica.
//!
//! This crate performs no I/O: `plainsong-server` serves the assets at its web port.

#[cfg(test)]
#[path = "../build/comments.rs"]
mod comments;
#[cfg(test)]
#[path = "../build/join.rs"]
mod join;
pub mod origins;

use bytes::Bytes;
use hyper::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, HeaderName,
    HeaderValue, IF_NONE_MATCH, VARY,
};
use hyper::{HeaderMap, Response, StatusCode};
use sha2::{Digest as _, Sha256};

use origins::is_site;

/// The header that names the release of an asset. The web client's service worker uses it to keep releases apart.
const RELEASE_HEADER: HeaderName = HeaderName::from_static("plainsong-release");
/// The header of an HTML asset that lists all assets of its release, except `index.html` and the service worker.
const FILES_HEADER: HeaderName = HeaderName::from_static("plainsong-files");
/// The page that another origin loads in a frame to sign the browser out at this one.
const OUT: &str = "out.html";
/// The service worker.
const WORKER: &str = "worker.js";

/// The table of emoji names. Each line has a name, a space and the emoji.
pub const EMOJI_TABLE: &str = include_str!("../assets/emoji.txt");

/// The release identifier: the version and a digest of the assets.
const RELEASE: &str = env!("PLAINSONG_WEB_RELEASE");
/// The `Cache-Control` for a URL that names this release in its query, and so never gets other content.
const CACHE_FOR_GOOD: &str = "max-age=31536000, immutable";
/// The `Cache-Control` for any other URL: a browser may keep the file, but asks before each use whether it has changed.
const CACHE_AND_REVALIDATE: &str = "no-cache";

/// One embedded file of the web client.
#[derive(Debug, PartialEq, Eq)]
pub struct Asset {
    /// The file's path in the folder `assets`.
    pub name: &'static str,
    plain: &'static [u8],
    gzip: &'static [u8],
}

/// All assets of the web client, as the build script has prepared them.
static FILES: &[Asset] = include!(concat!(env!("OUT_DIR"), "/assets.rs"));

/// Returns the asset for a URL path, or `None` if there is none. The path `/` gives `index.html`.
pub fn file(path: &str) -> Option<&'static Asset> {
    match path.strip_prefix('/')? {
        "" => file("/index.html"),
        name => FILES.iter().find(|file| file.name == name),
    }
}

/// Adds the header that tells the web client the URL which leads to all hosts, for the links that it hands out.
pub fn with_common_url(mut response: Response<Bytes>, url: Option<&str>) -> Response<Bytes> {
    if let Some(url) = url.and_then(|url| HeaderValue::try_from(url).ok()) {
        response.headers_mut().insert("plainsong-common-url", url);
    }
    response
}

/// Adds the header with the percent-encoded name of the company login, if there is one.
pub fn with_login(mut response: Response<Bytes>, name: Option<&str>) -> Response<Bytes> {
    if let Some(name) = name.and_then(|name| name.parse().ok()) {
        response.headers_mut().insert("plainsong-login", name);
    }
    response
}

/// Adds the header that tells the web client whether to offer *Sign up*.
pub fn with_signup(mut response: Response<Bytes>, is_open: bool) -> Response<Bytes> {
    response
        .headers_mut()
        .insert("plainsong-signup", HeaderValue::from_static(if is_open { "open" } else { "closed" }));
    response
}

impl Asset {
    /// Answers an HTTP request for this asset that has the given query and headers. The answer is compressed if the
    /// client accepts that, and is `304 Not Modified` if the client's copy is current. `urls` (the replicas' `web_url`
    /// settings) and `origins` (the setting `web.origins`) go into the Content Security Policy.
    pub fn respond<'a>(
        &self,
        query: Option<&str>,
        request: &HeaderMap,
        urls: impl Iterator<Item = &'a str>,
        origins: &[String],
    ) -> Response<Bytes> {
        let policy = self.policy(urls, origins);
        let tag = entity_tag(&policy);
        let is_current = list_items(request, IF_NONE_MATCH).any(|known| known.trim_start_matches("W/") == tag);
        // The policy of a page or a worker changes with the cluster's members, so these are always revalidated. During an upgrade, a
        // proxy can also bring a URL of another release here.
        let has_policy = self.name.ends_with(".html") || self.name == WORKER;
        let is_pinned = !has_policy && query.and_then(|query| query.strip_prefix("release=")) == Some(RELEASE);
        let mut headers = vec![
            (CONTENT_TYPE, self.content_type().to_owned()),
            (CONTENT_SECURITY_POLICY, policy),
            (RELEASE_HEADER, RELEASE.to_owned()),
            (CACHE_CONTROL, if is_pinned { CACHE_FOR_GOOD } else { CACHE_AND_REVALIDATE }.to_owned()),
            // The tag is weak because both encodings share it.
            (ETAG, format!("W/{tag}")),
            (VARY, "accept-encoding".to_owned()),
        ];
        if self.name.ends_with(".html") {
            let names = FILES.iter().map(|file| file.name).filter(|name| !["index.html", WORKER].contains(name));
            headers.push((FILES_HEADER, names.collect::<Vec<_>>().join(" ")));
        }

        let mut response = Response::new(Bytes::new());
        if is_current {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
        } else if self.gzip.len() < self.plain.len() && accepts_gzip(request) {
            headers.push((CONTENT_ENCODING, "gzip".to_owned()));
            *response.body_mut() = Bytes::from_static(self.gzip);
        } else {
            *response.body_mut() = Bytes::from_static(self.plain);
        }
        // Sites are ASCII without control characters.
        *response.headers_mut() =
            headers.into_iter().filter_map(|(name, value)| Some((name, HeaderValue::try_from(value).ok()?))).collect();
        response
    }

    fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("txt") => "text/plain; charset=utf-8",
            Some("png") => "image/png",
            Some("webmanifest") => "application/manifest+json",
            _ => "application/octet-stream",
        }
    }

    /// Builds the content security policy, which lets the web client connect only to the replicas. Signing out at one address applies to
    /// all, so the client may load the other addresses in frames, and learns them from this policy. Pages of `origins` may frame only
    /// [`OUT`].
    fn policy<'a>(&self, urls: impl Iterator<Item = &'a str>, origins: &[String]) -> String {
        let urls: Vec<_> = urls.filter(|url| is_site(url)).map(|url| url.trim_end_matches('/')).collect();
        // Browsers do not agree on whether one scheme covers the other.
        let sockets: String = urls.iter().map(|url| format!(" ws{}", url.trim_start_matches("http"))).collect();
        let pages: String = urls.iter().map(|url| format!(" {url}")).collect();
        let origins = origins.iter().filter(|origin| is_site(origin));
        let others: String = origins.map(|origin| format!(" {}", origin.trim_end_matches('/'))).collect();
        let askers = if self.name == OUT { others.as_str() } else { "" };
        format!(
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; manifest-src 'self'; \
             media-src blob:; base-uri 'none'; form-action 'none'; \
             frame-src 'self'{pages}{others}; frame-ancestors 'self'{pages}{askers}; connect-src 'self'{pages}{sockets}"
        )
    }
}

/// Returns the quoted entity tag of an asset with this content security policy. It covers the policy, because not every browser takes a
/// changed one from a `304` response.
fn entity_tag(policy: &str) -> String {
    let digest = Sha256::new().chain_update(RELEASE).chain_update(policy).finalize();
    let short = format!("{:016x}", u64::from_be_bytes(*digest.first_chunk().expect("a digest has 32 bytes")));
    format!("\"{short}\"")
}

/// Returns the items of a header whose value is a comma-separated list.
fn list_items(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &str> {
    let values = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim)
}

/// Returns whether a request's `Accept-Encoding` lists gzip with a weight above zero.
fn accepts_gzip(request: &HeaderMap) -> bool {
    list_items(request, ACCEPT_ENCODING).any(|item| {
        let (coding, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight = weight.split_once('=').and_then(|(_, number)| number.trim().parse::<f32>().ok());
        coding.trim().eq_ignore_ascii_case("gzip") && weight.is_some_and(|weight| weight > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    /// Requests a path, which may have a query, from a cluster whose one replica is at `url`.
    fn get(target: &str, headers: &[(HeaderName, &str)], url: &str) -> Response<Bytes> {
        let (path, query) = target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
        let headers = headers.iter().map(|(name, value)| (name.clone(), value.parse().expect("a header value")));
        file(path).expect("it is there").respond(query, &headers.collect(), [url].into_iter(), &[])
    }

    #[test]
    fn a_file_is_compressed_only_for_a_client_that_accepts_gzip() {
        let plain = get("/main.js", &[], "http://a");
        assert!(!plain.headers().contains_key(CONTENT_ENCODING));
        for accepted in ["gzip", "br, GZIP;q=0.5", "deflate,gzip ; q=1"] {
            let response = get("/main.js", &[(ACCEPT_ENCODING, accepted)], "http://a");
            assert_eq!(response.headers()[CONTENT_ENCODING], "gzip", "{accepted}");
            assert_eq!(response.headers()[VARY], "accept-encoding");
            let mut unpacked = Vec::new();
            flate2::read::GzDecoder::new(&response.body()[..]).read_to_end(&mut unpacked).expect("it is gzip");
            assert!(unpacked == plain.body()[..] && response.body().len() < unpacked.len() / 2);
        }
        for accepted in ["", "identity", "br", "gzip;q=0", "gzip;q=0.000, br", "gzip;"] {
            assert!(get("/main.js", &[(ACCEPT_ENCODING, accepted)], "http://a").body() == plain.body(), "{accepted}");
        }
    }

    #[test]
    fn a_copy_is_current_until_the_policy_changes() {
        let first = get("/", &[], "http://a");
        let known = format!("\"other\", {}", first.headers()[ETAG].to_str().expect("it is ASCII"));
        let again = get("/", &[(IF_NONE_MATCH, &known)], "http://a");
        assert_eq!((again.status(), again.body().len()), (StatusCode::NOT_MODIFIED, 0));
        assert_eq!(again.headers(), first.headers());
        assert_eq!(get("/", &[(IF_NONE_MATCH, &known)], "http://b").status(), StatusCode::OK);
        assert_eq!(get("/", &[(IF_NONE_MATCH, "\"other\"")], "http://a").status(), StatusCode::OK);
    }

    #[test]
    fn only_urls_that_name_this_release_are_cached_for_good() {
        let caching = |target: &str| get(target, &[], "http://a").headers()[CACHE_CONTROL].clone();
        let page = get("/", &[], "http://a").into_body();
        for name in ["main.js", "style.css"] {
            let pinned = format!("{name}?release={RELEASE}");
            assert!(String::from_utf8_lossy(&page).contains(&format!("\"{pinned}\"")), "{name}");
            assert_eq!(caching(&format!("/{pinned}")), CACHE_FOR_GOOD);
            assert_eq!(caching(&format!("/{name}")), CACHE_AND_REVALIDATE);
            assert_eq!(caching(&format!("/{name}?release=0.1.0+00")), CACHE_AND_REVALIDATE);
        }
        for name in ["", OUT, WORKER] {
            assert_eq!(caching(&format!("/{name}?release={RELEASE}")), CACHE_AND_REVALIDATE);
        }
    }

    #[test]
    fn no_script_makes_the_browser_fetch_another() {
        for name in ["/main.js", "/out.js", "/worker.js"] {
            let script = String::from_utf8_lossy(file(name).expect("it is there").plain);
            let is_import = |line: &&str| ["import ", "importScripts("].iter().any(|word| line.starts_with(word));
            assert_eq!(script.lines().find(is_import), None, "{name}");
        }
    }

    #[test]
    fn the_script_is_served_without_its_documentation() {
        let script = String::from_utf8_lossy(file("/main.js").expect("it is there").plain);
        assert_eq!(script.lines().find(|line| ["/**", "// @ts-check"].contains(&line.trim())), None);
    }

    fn header(path: &str, name: HeaderName) -> Option<String> {
        let urls = ["http://127.0.0.1:8001", "https://chat.example", "http://x; script-src *"];
        let origins = ["https://all.example/".to_owned()];
        let response = file(path).expect("it is there").respond(None, &HeaderMap::new(), urls.into_iter(), &origins);
        response.headers().get(name).map(|value| value.to_str().expect("it is ASCII").to_owned())
    }

    #[test]
    fn each_file_names_its_release_and_the_page_lists_them() {
        let release = header("/", RELEASE_HEADER).expect("it has one");
        assert!(release.starts_with(concat!(env!("CARGO_PKG_VERSION"), "+")), "{release}");
        let names = header("/", FILES_HEADER).expect("it has a list");
        assert_eq!(names.split(' ').count(), FILES.len() - 2);
        for name in names.split(' ') {
            assert_eq!(header(&format!("/{name}"), RELEASE_HEADER).as_ref(), Some(&release), "{name}");
        }
    }

    #[test]
    fn the_page_can_be_installed() {
        assert_eq!(header("/manifest.webmanifest", CONTENT_TYPE).as_deref(), Some("application/manifest+json"));
        assert_eq!(header("/icon.png", CONTENT_TYPE).as_deref(), Some("image/png"));
        let icon = file("/icon.png").expect("it is there").plain;
        assert_eq!(icon[16..24], [0, 0, 0, 180, 0, 0, 0, 180], "width and height");
        let policy = header("/", CONTENT_SECURITY_POLICY).expect("it has one");
        assert!(policy.contains("img-src 'self' ") && policy.contains("manifest-src 'self';"), "{policy}");
    }

    #[test]
    fn other_origins_may_sign_out_in_a_frame_and_not_show_the_chat() {
        let [page, out] = ["/", "/out.html"].map(|path| header(path, CONTENT_SECURITY_POLICY).expect("it has one"));
        let all = "'self' http://127.0.0.1:8001 https://chat.example https://all.example;";
        assert!(page.contains(&format!("frame-src {all}")), "{page}");
        assert!(!page.contains(&format!("frame-ancestors {all}")), "{page}");
        assert!(out.contains(&format!("frame-ancestors {all}")), "{out}");
    }

    #[test]
    fn the_page_may_connect_only_to_the_replicas() {
        let policy = header("/", CONTENT_SECURITY_POLICY).expect("it has one");
        assert!(policy.contains("frame-ancestors 'self' http://127.0.0.1:8001 https://chat.example; "), "{policy}");
        assert!(
            policy.ends_with(
                "connect-src 'self' http://127.0.0.1:8001 https://chat.example ws://127.0.0.1:8001 wss://chat.example"
            ),
            "{policy}"
        );
    }
}
