//! The request `company`, with which people sign in through their company's OpenID Connect *provider*.
//!
//! The provider vouches for an *identity*, which is linked to at most one account. A sign-in yields a *pass*: a random token that counts as
//! the account's password for ten minutes. So no rule that needs the password has a second version.

pub(crate) mod entry;
pub(crate) mod label;
pub(crate) mod links;

use super::arguments::BadArguments;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::types::{LinkToken, Name, Password};

/// The arguments of `company`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CompanyRequest {
    /// Asks for the provider's page, from which a browser will return to this redirect URI.
    Start(String),
    /// Gets a pass for the account that is linked to the identity.
    Login(Grant),
    /// Names an identity that is not linked, and gets a *voucher*, which replaces the code in `Link` and `Redeem`.
    Identify(Grant),
    /// Links the identity to the connection's account, and gets a pass.
    Link(Grant),
    /// Uses an invitation or a welcome link for the account with this name, links it, and gets a pass.
    Redeem(LinkToken, Name, Grant),
    /// Has the effects of a new password, and keeps the link.
    SignOut,
}

/// What a browser brings back from the provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The address to which the provider has sent the browser.
    pub redirect_uri: String,
    /// The browser's secret for this sign-in, from which the PKCE challenge and the nonce were derived.
    pub verifier: Password,
    /// The authorization code.
    pub code: Password,
}

pub(super) const COMPANY: Op = Op {
    name: "company",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Unkeyed,
    help: "company|start|uri: the page of your company's login; company|login|uri|verifier|code: gets a pass, which counts as the \
           password; 'link' or 'redeem|token|name' in place of 'login' links an account first, and 'identify' only names it; \
           company|signout: signs out all devices",
    examples: &[
        "company|start|https://chat.example/",
        "company|login|https://chat.example/|verifier|code",
        "company|identify|https://chat.example/|verifier|code",
        "company|link|https://chat.example/|verifier|code",
        "company|redeem|link-8fca93d98d5dc850aa8cd66303cb6580|bob|https://chat.example/|verifier|code",
        "company|signout",
    ],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Company(Box::new(parse(args)?))),
};

fn parse(args: &str) -> Result<CompanyRequest, BadArguments> {
    let (action, rest) = args.split_once('|').unwrap_or((args, ""));
    Ok(match (action, &rest.splitn(3, '|').collect::<Vec<_>>()[..]) {
        ("", _) => return Err(BadArguments::Missing("action")),
        ("start", [uri]) => CompanyRequest::Start((*uri).to_owned()),
        ("login", _) => CompanyRequest::Login(parse_grant(rest)?),
        ("identify", _) => CompanyRequest::Identify(parse_grant(rest)?),
        ("link", _) => CompanyRequest::Link(parse_grant(rest)?),
        ("redeem", [token, name, grant]) => {
            CompanyRequest::Redeem(LinkToken::new(token)?, Name::fold(name)?, parse_grant(grant)?)
        }
        ("signout", [""]) => CompanyRequest::SignOut,
        // It quotes nothing, because any field may be a code.
        _ => return Err(BadArguments::Malformed("these arguments fit none of its forms".to_owned())),
    })
}

fn parse_grant(args: &str) -> Result<Grant, BadArguments> {
    let mut fields = args.splitn(3, '|');
    let redirect_uri = fields.next().unwrap_or_default().to_owned();
    let mut secret = |what| fields.next().and_then(Password::new).ok_or(BadArguments::Missing(what));
    Ok(Grant { redirect_uri, verifier: secret("verifier")?, code: secret("code")? })
}
