//! The list of attacks, each with its additional measurement and bounds.

mod accounts;
mod crowds;
mod integrations;
mod irc;
mod messages;
mod oncall;
mod oncall_web;
mod oncall_week;
mod people;
mod strangers;
mod threads;
mod web;

use super::context::AttackContext;
use super::probes::Probe;
use super::verdict::Bound::{AtLeast, AtMost};
use super::verdict::{Bounds, WAIT_MS_MAX};

/// The definition of one attack of the siege, with the bounds that the cluster must keep during it.
pub struct Attack {
    pub name: &'static str,
    /// The function that performs the attack, in the attacker's thread.
    pub run: fn(&mut AttackContext) -> anyhow::Result<()>,
    /// An additional measurement during the attack.
    pub probe: Probe,
    /// The bounds that apply in addition to those of every attack.
    pub bounds: Bounds,
    /// Whether the cluster's config allows a push service.
    pub pushes: bool,
    /// Whether the replicas have an `http_port`, and automatic certificates from an authority that is down.
    pub acme: bool,
    /// Whether the cluster has a company login, whose provider is down unless the probe signs in.
    pub login: bool,
}

/// An attack without additional bounds.
const fn plain(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    Attack { name, run, probe: Probe::None, bounds: &[], pushes: false, acme: false, login: false }
}

/// An attack during which no alert may be refused.
const fn beside_alerts(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    let bounds = &[("alerts", AtLeast(1.0)), ("alerts_refused", AtMost(0.0))];
    Attack { name, run, probe: Probe::Alerts, bounds, pushes: false, acme: false, login: false }
}

/// An attack during which the incidents of an honest team must be paged promptly.
const fn beside_pages(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    let bounds = &[("pages_failed", AtMost(0.0)), ("page_max_ms", AtMost(PAGE_MS_MAX))];
    Attack { name, run, probe: Probe::Pages, bounds, pushes: false, acme: false, login: false }
}

/// An attack with connections that never read, during which the incidents of an honest team must be paged promptly.
const fn deaf_beside_pages(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    let bounds =
        &[("pages_failed", AtMost(0.0)), ("page_max_ms", AtMost(PAGE_MS_MAX)), ("held_kib_each", AtMost(HELD_KIB_MAX))];
    Attack { bounds, ..beside_pages(name, run) }
}

/// An attack at the IRC port, next to an honest user there.
const fn at_irc(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    let bounds = &[("irc_p999_ms", AtMost(WAIT_MS_MAX)), ("irc_lines", AtLeast(1.0))];
    Attack { name, run, probe: Probe::IrcUser, bounds, pushes: false, acme: false, login: false }
}

/// An attack at the IRC port with connections that never read, next to an honest user there.
const fn deaf_at_irc(name: &'static str, run: fn(&mut AttackContext) -> anyhow::Result<()>) -> Attack {
    let bounds = &[("irc_p999_ms", AtMost(WAIT_MS_MAX)), ("held_kib_each", AtMost(IRC_HELD_KIB_MAX))];
    Attack { bounds, ..at_irc(name, run) }
}

/// The memory that an IRC client that does not read may cost a replica.
const IRC_HELD_KIB_MAX: f64 = 256.0;
/// The memory that a client that does not read may cost a replica: 32 KiB of output, and some KiB for the connection itself.
const HELD_KIB_MAX: f64 = 48.0;
/// The rate at which refused requests may grow a replica's log.
const LOG_KIB_PER_S_MAX: f64 = 1024.0;
/// The time limit for the victim's `deliver`. Reading its backlog alone takes 3 s.
const DELIVER_S_MAX: f64 = 10.0;
/// The time limit for a restarted replica to be linked again. Without an attack, that takes less than a second.
const LINKED_S_MAX: f64 = 5.0;
/// The time limit from an honest trigger to its `paged` event.
const PAGE_MS_MAX: f64 = 2_000.0;
const LOGINS: f64 = super::probes::LOGINS as f64;

/// All attacks. The first one does nothing: its figures are those of the machine.
pub const ATTACKS: &[Attack] = &[
    plain("nothing", strangers::nothing),
    plain("regex", strangers::regex),
    plain("slow-regex", strangers::slow_regex),
    plain("erase", accounts::erase),
    plain("pings", strangers::pings),
    Attack {
        probe: Probe::Logins,
        bounds: &[("logins", AtLeast(LOGINS))],
        ..plain("lone-pings", strangers::lone_pings)
    },
    Attack { probe: Probe::Logins, bounds: &[("logins", AtLeast(LOGINS))], ..plain("passwords", strangers::passwords) },
    Attack { bounds: &[("held_kib_each", AtMost(HELD_KIB_MAX))], ..plain("deaf", crowds::deaf) },
    Attack {
        probe: Probe::Restart,
        bounds: &[("linked_s", AtMost(LINKED_S_MAX))],
        ..plain("internal", strangers::internal)
    },
    Attack {
        bounds: &[("log_kib_per_s", AtMost(LOG_KIB_PER_S_MAX))],
        ..plain("refused-sends", accounts::refused_sends)
    },
    Attack {
        probe: Probe::Deliver,
        bounds: &[("deliver_s", AtMost(DELIVER_S_MAX))],
        ..plain("deliver", accounts::deliver)
    },
    Attack {
        bounds: &[("retries", AtMost(0.0)), ("wrong_names", AtMost(0.0))],
        ..plain("pipeline", accounts::pipeline)
    },
    plain("mail", accounts::mail),
    plain("many-accounts", accounts::many_accounts),
    plain("who", crowds::who),
    plain("fanout", crowds::fanout),
    plain("history", accounts::history),
    plain("acks", accounts::acks),
    plain("keys", accounts::keys),
    plain("garbage", strangers::garbage),
    plain("status", strangers::status),
    plain("connects", strangers::connects),
    Attack { probe: Probe::Logins, bounds: &[("logins", AtLeast(LOGINS))], ..plain("squatters", crowds::squatters) },
    beside_alerts("churn", accounts::churn),
    beside_alerts("devices", accounts::devices),
    beside_alerts("mentions", messages::mentions),
    beside_alerts("team-mentions", messages::team_mentions),
    beside_alerts("reactions", messages::reactions),
    beside_alerts("find", messages::find),
    beside_alerts("chats", messages::chats),
    Attack { pushes: true, ..beside_alerts("push", messages::push) },
    beside_alerts("slow-uploads", web::slow_uploads),
    beside_alerts("downloads", web::downloads),
    beside_alerts("pictures", web::pictures),
    beside_alerts("deaf-pictures", web::deaf_pictures),
    beside_alerts("alerts", web::alerts),
    Attack { login: true, ..beside_alerts("company", people::company) },
    Attack {
        login: true,
        probe: Probe::SignIns,
        bounds: &[("sign_ins", AtLeast(0.9 * super::sign_in_probe::SIGN_INS as f64))],
        ..plain("company-visitors", people::company_visitors)
    },
    Attack { acme: true, ..plain("challenges", web::challenges) },
    Attack { acme: true, ..plain("slow-challenges", web::slow_challenges) },
    beside_pages("triggers", oncall::triggers),
    beside_pages("dedup-triggers", oncall::dedup_triggers),
    beside_pages("incidents", oncall::incidents),
    beside_pages("incident-details", oncall::incident_details),
    beside_pages("overflow", oncall::overflow),
    deaf_beside_pages("deaf-incidents", oncall::deaf_incidents),
    deaf_beside_pages("deaf-events", oncall::deaf_events),
    Attack { pushes: true, ..beside_pages("page-all", oncall::page_all) },
    beside_pages("rotations", oncall::rotations),
    beside_pages("overrides", oncall::overrides),
    beside_pages("heartbeats", oncall::heartbeats),
    beside_pages("missed-heartbeats", oncall::missed_heartbeats),
    beside_pages("removed-heartbeats", oncall::removed_heartbeats),
    Attack { pushes: true, ..beside_pages("lost-devices", oncall::lost_devices) },
    beside_pages("paging-health", oncall_web::paging_health),
    beside_pages("large-events", oncall_web::large_events),
    beside_pages("slow-events", oncall_web::slow_events),
    beside_pages("valid-events", oncall_web::valid_events),
    beside_pages("alert-groups", oncall_web::alert_groups),
    beside_pages("job-pings", oncall_web::job_pings),
    beside_pages("false-replicas", oncall_web::false_replicas),
    beside_pages("calendars", oncall_web::calendars),
    beside_pages("shifts", oncall_week::shifts),
    beside_pages("handoffs", oncall_week::handoffs),
    beside_pages("schedules", oncall_week::schedules),
    beside_pages("targets", oncall_week::targets),
    beside_pages("callers", oncall_week::callers),
    beside_pages("absences", oncall_week::absences),
    beside_pages("holds", oncall_week::holds),
    beside_pages("answers", oncall_week::answers),
    beside_pages("look-back", oncall_week::look_back),
    deaf_beside_pages("deaf-look-back", oncall_week::deaf_look_back),
    beside_pages("contacts", integrations::contacts),
    beside_pages("key-changes", integrations::key_changes),
    beside_pages("key-posts", integrations::key_posts),
    beside_pages("hooks", integrations::hooks),
    beside_alerts("threads", threads::threads),
    beside_alerts("followers", threads::followers),
    beside_alerts("activity", threads::activity),
    beside_alerts("typing", threads::typing),
    beside_alerts("top-level", threads::top_level),
    Attack { bounds: &[("held_kib_each", AtMost(HELD_KIB_MAX))], ..plain("deaf-threads", threads::deaf_threads) },
    beside_alerts("groups", threads::groups),
    beside_alerts("later", messages::later),
    beside_alerts("people", people::searches),
    Attack { pushes: true, ..beside_alerts("profiles", people::profiles) },
    beside_alerts("pins", people::pins),
    Attack { bounds: &[("held_kib_each", AtMost(HELD_KIB_MAX))], ..plain("deaf-pins", people::deaf_pins) },
    beside_alerts("unmatched-mentions", people::unmatched_mentions),
    beside_alerts("admin", people::admin),
    Attack {
        probe: Probe::AlertsAndLogins,
        bounds: &[("alerts", AtLeast(1.0)), ("alerts_refused", AtMost(0.0)), ("logins", AtLeast(LOGINS))],
        ..plain("links", people::links)
    },
    Attack {
        probe: Probe::Logins,
        bounds: &[("logins", AtLeast(LOGINS))],
        ..plain("invitations", people::invitations)
    },
    at_irc("irc-history", irc::history),
    deaf_at_irc("irc-deaf", irc::deaf),
    deaf_at_irc("irc-deaf-pushes", irc::deaf_pushes),
    at_irc("irc-pushes", irc::pushes),
    at_irc("irc-crowd", irc::crowd),
    at_irc("irc-joins", irc::joins),
    at_irc("irc-commands", irc::commands),
    at_irc("irc-lists", irc::lists),
    at_irc("irc-strangers", irc::strangers),
];
