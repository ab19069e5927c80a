//! Decides which web pages may connect. Any page on the web can make a browser connect here, but the browser names the site that the page
//! came from, its *origin*. Only origins of this cluster are allowed. A program that is not a browser names none.
//!
//! The owner of any domain name can point it at this replica. So the web client is served only under names that are allowed as origins.

use core::net::IpAddr;

use hyper::Uri;

/// A web origin in normalised form: scheme, host and port.
#[derive(Clone, Debug, PartialEq, Eq)]
struct WebOrigin {
    is_secure: bool,
    host: String,
    port: u16,
}

impl WebOrigin {
    /// Reads `http://host:port` or `https://host`; a `/` may follow.
    fn parse(text: &str) -> Option<Self> {
        let uri: Uri = text.parse().ok()?;
        let is_secure = match uri.scheme_str()? {
            "http" => false,
            "https" => true,
            _ => return None,
        };
        let authority = uri.authority().filter(|authority| !authority.as_str().contains('@'))?;
        let is_bare = uri.path() == "/" && uri.query().is_none();
        let port = authority.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
        is_bare.then(|| Self { is_secure, host: authority.host().to_ascii_lowercase(), port })
    }

    fn is_on_this_machine(&self) -> bool {
        self.host == "localhost" || self.address().is_some_and(|address| address.is_loopback())
    }

    /// Returns the host as an IP address, if it is one.
    fn address(&self) -> Option<IpAddr> {
        let address = self.host.trim_start_matches('[').trim_end_matches(']');
        address.parse().ok().map(|address: IpAddr| address.to_canonical())
    }
}

/// The allowlist of web origins whose pages may connect to this replica.
#[derive(Clone, Debug, Default)]
pub struct Origins {
    sites: Vec<WebOrigin>,
    /// The ports at which every loopback origin is allowed, whether it uses `localhost` or an address.
    ports: Vec<u16>,
}

impl Origins {
    /// Builds the allowlist from the configuration: `urls` are the replicas' `web_url` settings, `ports` their known
    /// `web_port` settings, and `origins` is the setting `web.origins`.
    pub fn new<'a>(urls: impl Iterator<Item = &'a str>, ports: &[u16], origins: &[String]) -> Self {
        let mut sites: Vec<_> = urls.filter_map(WebOrigin::parse).collect();
        let local = sites.iter().filter(|site| site.is_on_this_machine()).map(|site| site.port);
        let ports = ports.iter().copied().chain(local).collect();
        sites.extend(origins.iter().filter_map(|origin| WebOrigin::parse(origin)));
        Self { sites, ports }
    }

    /// Returns whether a web page from `origin`, the value of an `Origin` header, may connect to this replica.
    pub fn allows(&self, origin: &str) -> bool {
        WebOrigin::parse(origin).is_some_and(|site| {
            self.sites.contains(&site) || site.is_on_this_machine() && self.ports.contains(&site.port)
        })
    }

    /// Returns whether a page that is served under this `Host` may connect. Both schemes are tried, because a proxy may have terminated
    /// TLS.
    pub fn allows_host(&self, host: &str) -> bool {
        ["http", "https"].iter().any(|scheme| self.allows(&format!("{scheme}://{host}")))
    }
}

/// Returns the host of a URL in lower case, or `None` if the URL is not a bare `http` or `https` origin.
pub fn host_of(url: &str) -> Option<String> {
    WebOrigin::parse(url).map(|site| site.host)
}

/// Returns whether `text` is a bare `http` or `https` origin, as the settings `web_url` and `web.origins` require.
pub fn is_site(text: &str) -> bool {
    WebOrigin::parse(text).is_some()
}

/// Whether a `Host` header names this machine: as `localhost`, by its address `here`, or as `own`, the `host:port` in the config.
pub fn names_machine(host: &str, here: IpAddr, own: &str) -> bool {
    let site = |host: &str| WebOrigin::parse(&format!("http://{host}"));
    // A client leaves out the port 443 of an HTTPS URL.
    let is_own = |named: &WebOrigin| {
        [Some(own), own.strip_suffix(":443")].into_iter().flatten().any(|own| site(own).as_ref() == Some(named))
    };
    site(host).is_some_and(|named| {
        named.is_on_this_machine() || named.address() == Some(here.to_canonical()) || is_own(&named)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_matches_with_or_without_the_default_https_port() {
        let names = |host, own| names_machine(host, [192, 0, 2, 1].into(), own);
        assert!(names("one.example", "one.example:443") && names("one.example:443", "one.example:443"));
        assert!(!names("one.example", "one.example:8001") && !names("two.example", "one.example:443"));
    }

    fn allowed() -> Origins {
        let urls = ["http://127.0.0.1:8001", "http://10.0.0.2:8002", "https://chat.example"];
        Origins::new(urls.into_iter(), &[8002, 8003], &["https://other.example:8443".to_owned()])
    }

    #[test]
    fn only_the_origins_of_the_cluster_are_allowed() {
        for origin in [
            "http://127.0.0.1:8001",
            "http://localhost:8001",
            "http://LOCALHOST:8003",
            "https://localhost:8002",
            "http://[::1]:8003",
            "http://10.0.0.2:8002",
            "https://chat.example",
            "https://chat.example:443",
            "https://other.example:8443",
        ] {
            assert!(allowed().allows(origin), "{origin}");
        }
        for origin in [
            "null",
            "",
            "http://evil.example",
            "http://evil.example:8001",
            "http://chat.example",
            "https://chat.example.evil.example",
            "https://chat.example:8443",
            "http://localhost",
            "http://localhost:5001",
            "http://10.0.0.2",
            "http://localhost:8001@evil.example",
            "http://evil@localhost:8001",
            "http://127.0.0.1.evil.example:8001",
            "file://localhost:8001",
            "http://localhost:8001/page",
        ] {
            assert!(!allowed().allows(origin), "{origin}");
        }
    }

    #[test]
    fn a_foreign_host_name_for_this_machine_is_refused() {
        assert!(!allowed().allows_host("evil.example:8001"));
        assert!(!allowed().allows_host("a b"));
        assert!(allowed().allows_host("localhost:8001") && allowed().allows_host("chat.example"));
    }
}
