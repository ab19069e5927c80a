//! Maps a method and a path to an action.

use chat::{BadName, MessageId, Name};
use hyper::Method;
use percent_encoding::percent_decode_str;
use plainsong_web::Asset;

/// Returns whether this is the path of PagerDuty's Events API v2.
pub fn is_enqueue(path: &str) -> bool {
    matches!(path, "/v2/enqueue" | "/v2/enqueue/")
}

/// The path at which replicas offer each other their kept alerts.
pub const OFFER_PATH: &str = "/cluster/kept";
/// The header that proves such a request.
pub const OFFER_HEADER: &str = "plainsong-offer";

/// The action that an HTTP request asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// Serve a file of the web client.
    File(&'static Asset),
    /// Upgrade to a WebSocket that carries the line protocol.
    Lines,
    /// Send the body to a room or a person.
    Send(Result<Name, BadName>),
    /// Trigger an incident in a room with the body, or resolve one if the body says that its alerts have ended.
    Incidents(Result<Name, BadName>),
    /// Process an event of PagerDuty's Events API v2.
    Enqueue,
    /// Report that a monitored job has run or failed. The path is parsed later, because it contains a ticket, which must not appear in
    /// debug output.
    Ping,
    /// Read the webhook of a hosted service. This path is parsed later too.
    Hook,
    /// Log the alerts that another replica has kept.
    Offer,
    /// Show the schedule of a room, or the duties of a person, as iCalendar.
    Calendar(Result<Name, BadName>),
    /// Download the file attached to a message.
    FileOf(MessageId),
    /// Show, store or remove the picture of an account.
    Picture(Result<Name, BadName>),
    /// Report the maximum size of an attached file, in bytes.
    FileLimit,
    /// Answer a CORS preflight: a web client from another replica asks whether it may send or fetch.
    Preflight,
    /// Report whether this replica serves.
    Health,
    /// Report whether this replica serves, and paging works.
    PagingHealth,
    /// Report the metrics for Prometheus.
    Metrics,
    /// Tell another replica which clusters this one's has replaced, and learn the same of it.
    Succession,
}

impl Route {
    /// Returns whether the request opens a chat session, and so counts against the connection limit of the client's
    /// address.
    pub fn has_session(&self) -> bool {
        match self {
            Self::Lines
            | Self::Send(_)
            | Self::Incidents(_)
            | Self::Enqueue
            | Self::Ping
            | Self::Hook
            | Self::Calendar(_)
            | Self::Picture(_)
            | Self::FileOf(_) => true,
            Self::File(_)
            | Self::FileLimit
            | Self::Preflight
            | Self::Health
            | Self::PagingHealth
            | Self::Metrics
            | Self::Offer
            | Self::Succession => false,
        }
    }

    /// Returns whether a web page of another allowed origin may make the request and read the response (CORS).
    pub fn is_shared(&self) -> bool {
        *self == Self::FileLimit || self.has_session() && *self != Self::Lines
    }
}

/// Why a request matches no route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoRoute {
    /// The path does not exist.
    NotFound,
    /// The path accepts only these methods.
    Method(&'static str),
}

/// Returns the action for a request's method and path.
pub fn route(method: &Method, path: &str) -> Result<Route, NoRoute> {
    // What is not UTF-8 becomes U+FFFD, which is in no name.
    let decoded = |name| percent_decode_str(name).decode_utf8_lossy();
    let (route, methods) = match path.splitn(4, '/').collect::<Vec<_>>()[..] {
        ["", "lines"] => (Route::Lines, "GET"),
        ["", "health"] => (Route::Health, "GET, HEAD"),
        ["", "health", "paging"] => (Route::PagingHealth, "GET, HEAD"),
        ["", "metrics"] => (Route::Metrics, "GET, HEAD"),
        ["", "cluster", "succession"] => (Route::Succession, "POST"),
        ["", "files"] => (Route::FileLimit, "GET, HEAD"),
        ["", "files", id] => (Route::FileOf(id_in(id).ok_or(NoRoute::NotFound)?), "GET, HEAD"),
        // `ops` is the room `#ops`, and so is `%23ops`.
        ["", "rooms", room] => (Route::Send(Name::fold_known_room(&decoded(room))), "POST"),
        // A release without paging answers this path with 404. It would ignore a parameter, answer 200, and page nobody.
        ["", "rooms", room, "incidents" | "incidents/"] => {
            (Route::Incidents(Name::fold_known_room(&decoded(room))), "POST")
        }
        ["", "rooms", room, "oncall.ics" | "oncall.ics/"] => {
            (Route::Calendar(Name::fold_known_room(&decoded(room))), "GET, HEAD")
        }
        ["", "ping", _, ..] => (Route::Ping, "GET, HEAD, POST"),
        ["", "hooks", sender, ..] if sender.eq_ignore_ascii_case("uptimerobot") => (Route::Hook, "GET, POST"),
        ["", "hooks", _, ..] => (Route::Hook, "POST"),
        _ if path == OFFER_PATH => (Route::Offer, "POST"),
        _ if is_enqueue(path) => (Route::Enqueue, "POST"),
        ["", "users", user, "oncall.ics" | "oncall.ics/"] => (Route::Calendar(Name::fold(&decoded(user))), "GET, HEAD"),
        ["", "users", user, "picture" | "picture/"] => {
            (Route::Picture(Name::fold(&decoded(user))), "GET, HEAD, PUT, DELETE")
        }
        ["", "users", user] => (Route::Send(Name::fold(&decoded(user))), "POST"),
        _ => (Route::File(plainsong_web::file(path).ok_or(NoRoute::NotFound)?), "GET, HEAD"),
    };
    if method == Method::OPTIONS && route.is_shared() {
        return Ok(Route::Preflight);
    }
    let is_taken = methods.split(", ").any(|taken| taken == method.as_str());
    if is_taken { Ok(route) } else { Err(NoRoute::Method(methods)) }
}

fn id_in(id: &str) -> Option<MessageId> {
    id.bytes().all(|byte| byte.is_ascii_digit()).then(|| id.parse().ok()).flatten().map(MessageId)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(path: &str) -> String {
        match route(&Method::POST, path) {
            Ok(Route::Send(Ok(name))) => name.to_string(),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn a_name_is_one_part_of_the_path() {
        assert_eq!(to("/rooms/Ops"), "#ops");
        assert_eq!(to("/rooms/%23ops"), "#ops");
        assert_eq!(to("/rooms/caf%C3%a9"), "#café");
        assert_eq!(to("/users/bob"), "bob");
        for path in [
            "/users/%23ops",
            "/users/#ops",
            "/rooms/%23ops%7Cx",
            "/rooms/a%0Ab",
            "/rooms/a%7cb",
            "/users/a%20b",
            "/rooms/%FF",
            "/rooms/",
            "/users/",
        ] {
            assert!(to(path).starts_with("Ok(Send(Err("), "{path}: {}", to(path));
        }
        for path in ["/rooms/a/b", "/rooms", "/room/a", "//rooms/a", "/rooms/../rooms/a"] {
            assert_eq!(route(&Method::POST, path), Err(NoRoute::NotFound), "{path}");
        }
    }

    #[test]
    fn the_paths_for_paging_take_their_methods() {
        let room = Name::fold_room("#café");
        for (path, action, methods) in [
            ("/rooms/Caf%C3%A9/incidents", Route::Incidents(room.clone()), "POST"),
            ("/rooms/caf%C3%A9/oncall.ics", Route::Calendar(room), "GET, HEAD"),
            ("/hooks/sns/1f", Route::Hook, "POST"),
            ("/hooks/uptimerobot/1f", Route::Hook, "GET, POST"),
            ("/v2/enqueue", Route::Enqueue, "POST"),
            ("/ping/ops:cron:ticket-1f/backup/0", Route::Ping, "GET, HEAD, POST"),
        ] {
            for method in methods.split(", ") {
                assert_eq!(route(&method.parse().expect("a method"), path).as_ref(), Ok(&action), "{path}");
                assert_eq!(route(&method.parse().expect("a method"), &format!("{path}/")).as_ref(), Ok(&action));
            }
            assert_eq!(route(&Method::PUT, path), Err(NoRoute::Method(methods)), "{path}");
            assert_eq!(route(&Method::OPTIONS, path), Ok(Route::Preflight), "{path}");
        }
        for path in ["/users/bob/incidents", "/rooms/ops/incidents/52", "/v2/enqueue/x", "/ping"] {
            assert_eq!(route(&Method::POST, path), Err(NoRoute::NotFound), "{path}");
        }
    }

    #[test]
    fn each_path_takes_its_methods() {
        assert_eq!(route(&Method::GET, "/lines"), Ok(Route::Lines));
        assert_eq!(route(&Method::HEAD, "/health"), Ok(Route::Health));
        assert!(matches!(route(&Method::GET, "/"), Ok(Route::File(_))));
        assert_eq!(route(&Method::GET, "/rooms/ops"), Err(NoRoute::Method("POST")));
        assert_eq!(route(&Method::POST, "/lines"), Err(NoRoute::Method("GET")));
        assert_eq!(route(&Method::GET, "/files/66"), Ok(Route::FileOf(MessageId(66))));
        for path in ["/files/", "/files/x", "/files/-1", "/files/99999999999999999999", "/files/6/6"] {
            assert_eq!(route(&Method::GET, path), Err(NoRoute::NotFound), "{path}");
        }
        for path in ["/files/66", "/files", "/rooms/ops", "/users/bob", "/users/bob/picture"] {
            assert_eq!(route(&Method::OPTIONS, path), Ok(Route::Preflight), "{path}");
        }
        assert_eq!(route(&Method::DELETE, "/metrics"), Err(NoRoute::Method("GET, HEAD")));
    }
}
