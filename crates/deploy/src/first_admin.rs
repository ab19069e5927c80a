//! The link that creates the first admin: `plainsong account first-admin` prints one, and a new cluster offers one.
//!
//! Only the hash of the link's token leaves this process. The offer has a link only if standard output is a terminal, because any other
//! output may be a log.

use std::io::{self, IsTerminal as _};

use chat::{Command, LinkToken};
use plainsong_command::operator::client::ask_any;
use plainsong_command::operator::{OperatorArgs, Submitted, submit};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_replica::session::hash_link_token;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

const WITHOUT_BROWSER: &str = "`plainsong account create NAME --admin`";

/// What a cluster without accounts tells its operator.
pub struct Offer {
    /// How to create the first admin.
    pub text: String,
    /// It follows the text, on a line of its own.
    pub link: Option<String>,
}

/// Runs `plainsong account first-admin`.
pub fn run(operator: &OperatorArgs, config: &Config) -> Result<(), Failure> {
    let link = create_link(operator, config, None)?;
    output::print_stderr(
        "whoever opens this link becomes the first admin; it works once, within an hour\n\
         if you have an account already, run `plainsong account admin NAME` instead\n\
         if it was imported, and you have no password for it, first run `plainsong account password NAME`",
    );
    Ok(output::print(&format!("{link}\n"))?)
}

/// Returns an offer if the cluster, which must be serving, says that it has no accounts. A link leads to the address `site`, if given.
pub fn offer(config: &Config, site: Option<String>) -> Option<Offer> {
    let operator = OperatorArgs::default();
    let contacts = operator.contacts(config);
    let answered =
        block_on(ask_any(&contacts, &operator.access(config).ok()?, &OperatorRequest::AnyAccount)).ok()?.ok()?;
    if !matches!(answered.answer.reply, Some(OperatorReply::Accounts(accounts)) if accounts.is_empty()) {
        return None;
    }
    let link = io::stdout().is_terminal().then(|| create_link(&operator, config, site).ok()).flatten();
    let advice = match link {
        Some(_) => "Open this link within an hour to become its first admin:".to_owned(),
        None if has_web_port(config) => "`plainsong account first-admin` prints a link for its first admin".to_owned(),
        None => format!("{WITHOUT_BROWSER} creates its first admin"),
    };
    Some(Offer { text: format!("the cluster has no accounts yet. {advice}"), link })
}

fn has_web_port(config: &Config) -> bool {
    config.replicas.iter().any(|replica| replica.web_port.is_some())
}

/// The link leads to the common name, or else to `site`, or else to a replica that is known to be up.
fn create_link(operator: &OperatorArgs, config: &Config, site: Option<String>) -> Result<String, Failure> {
    let mut sites = Vec::from_iter(
        config.replicas.iter().filter_map(|replica| Some((replica.internal_address(), config.web_url(replica)?))),
    );
    if sites.is_empty() {
        let why = format!("no replica has a `web_port`, so no browser could open a link: run {WITHOUT_BROWSER}");
        return Err(Failure::new(Exit::Config, why));
    }
    let mut bits = [0; 16];
    getrandom::fill(&mut bits).map_err(io::Error::other)?;
    let token = LinkToken::from_bits(u128::from_be_bytes(bits));
    let Submitted { member, .. } = submit(operator, config, Command::FirstAdminLink(hash_link_token(&token)))?;
    sites.sort_by_key(|(address, _)| *address != member);
    let site = config.common_web_url().or(site).unwrap_or_else(|| sites.remove(0).1);
    Ok(format!("{site}/#link={}", token.as_str()))
}
