//! The handler for `company`. It keeps nothing between two requests, so any replica can finish a sign-in that began at another one.

use chat::{
    Command, CompanyAction, CompanyEntry, CompanyRequest, ErrCode, Grant, Name, OkLine, Outcome, Password,
    PasswordFingerprint, Principal, Refusal, Reply, RetryCode, SignIn, reads,
};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::links::check_link;
use super::tickets::hash;
use crate::session::company_login::is_voucher;
use crate::session::jobs::{CompanyAccount, Job, JobResult, ProviderAnswer};
use crate::session::messages::unknown;

/// Handles `company`. `password` is that of the connection's login, unless it has used a ticket.
pub async fn company(
    ctx: HandlerContext,
    me: Option<Principal>,
    password: Option<PasswordFingerprint>,
    request: Box<CompanyRequest>,
) -> HandlerResult {
    let logged_in =
        || Ok::<_, Refusal>((me.ok_or(Refusal::of(ErrCode::NotLoggedIn))?, password.ok_or(Refusal::by_ticket())?));
    match *request {
        CompanyRequest::Start(uri) => start(&ctx, &uri).await,
        CompanyRequest::Login(grant) => {
            let person = redeem_code(&ctx, grant).await?;
            let name = owner_of(&ctx, &person).await?.ok_or_else(|| not_linked(&person))?;
            give_pass(&ctx, name, person, CompanyAction::Login).await
        }
        CompanyRequest::Identify(grant) => {
            let verifier = grant.verifier.clone();
            let person = unlinked(&ctx, redeem_code(&ctx, grant).await?).await?;
            let voucher = ctx.config.company_login.voucher(&person, &verifier, ctx.now().await?);
            Ok(ctx.done(OkLine::CompanyIdentify { voucher: &voucher, name: person.label.name() }))
        }
        CompanyRequest::Link(grant) => {
            let (Principal { name, id }, password) = logged_in()?;
            let person = unlinked(&ctx, redeem_code_or_voucher(&ctx, grant).await?).await?;
            give_pass(&ctx, name, person, |sign_in| CompanyAction::Link(id, password, sign_in)).await
        }
        CompanyRequest::Redeem(token, name, grant) => {
            let link = check_link(&ctx, &token, &name).await?.0.id;
            let person = unlinked(&ctx, redeem_code_or_voucher(&ctx, grant).await?).await?;
            give_pass(&ctx, name, person, |sign_in| CompanyAction::Redeem(link, sign_in)).await
        }
        CompanyRequest::SignOut => {
            let (Principal { name, id }, password) = logged_in()?;
            let entry = CompanyEntry { name, action: CompanyAction::SignOut(id, password), label: None };
            submit(&ctx, &entry).await?;
            finish(&ctx, &entry, OkLine::CompanySignOut).await
        }
    }
}

/// Submits the entry that gives the account `name` a new pass, and answers with that.
async fn give_pass(
    ctx: &HandlerContext,
    name: Name,
    CompanyAccount { identity, label }: CompanyAccount,
    action: impl FnOnce(SignIn) -> CompanyAction,
) -> HandlerResult {
    let pass = Password::pass(ctx.random_bits().await?);
    let entry = CompanyEntry { name, action: action(SignIn { identity, pass: hash(&pass) }), label: Some(label) };
    submit(ctx, &entry).await?;
    if !matches!(entry.action, CompanyAction::Login(_)) {
        log::info!("the account {} is now linked to the company login", entry.name);
    }
    finish(ctx, &entry, OkLine::CompanyPass { name: entry.name.as_str(), pass: pass.as_str() }).await
}

/// Writes the final line. If the entry has replaced the connection's password, that stays logged in, as after `passwd`.
async fn finish(ctx: &HandlerContext, entry: &CompanyEntry, line: OkLine<'_>) -> HandlerResult {
    if !matches!(entry.action, CompanyAction::Link(..) | CompanyAction::SignOut(..)) {
        return Ok(ctx.done(line));
    }
    // Any later change of the password logs the connection out.
    let stored = ctx.read_local(reads::FindAccount { name: entry.name.clone() }).await;
    let Ok(Some(account)) = stored else { return Err(unknown()) };
    ctx.done(line);
    Ok(HandlerOutcome::Password(PasswordFingerprint::of(account.password.as_ref())))
}

async fn start(ctx: &HandlerContext, uri: &str) -> HandlerResult {
    check_redirect_uri(ctx, uri)?;
    let ProviderAnswer::Page(url) = ask_provider(ctx, None).await? else { return Err(unknown()) };
    Ok(ctx.done(OkLine::CompanyStart { url: &url }))
}

fn check_redirect_uri(ctx: &HandlerContext, uri: &str) -> Result<(), Refusal> {
    match &*ctx.config.company_login.redirect_uris {
        [] => Err(forbidden("this cluster has no company login")),
        known if known.iter().any(|own| own == uri) => Ok(()),
        [first, ..] => Err(forbidden(&format!("the company login does not work at this address; open {first}"))),
    }
}

async fn redeem_code(ctx: &HandlerContext, grant: Grant) -> Result<CompanyAccount, Reply<'static>> {
    check_redirect_uri(ctx, &grant.redirect_uri)?;
    // Linking uses a voucher up, but nothing would stop it from getting one pass after another.
    if is_voucher(&grant.code) {
        return Err(forbidden("a voucher can only link an account").into());
    }
    match ask_provider(ctx, Some(Box::new(grant))).await? {
        ProviderAnswer::Identity(person) => Ok(person),
        _ => Err(unknown()),
    }
}

async fn redeem_code_or_voucher(ctx: &HandlerContext, grant: Grant) -> Result<CompanyAccount, Reply<'static>> {
    if !is_voucher(&grant.code) {
        return redeem_code(ctx, grant).await;
    }
    check_redirect_uri(ctx, &grant.redirect_uri)?;
    let person = ctx.config.company_login.check_voucher(grant.code.as_str(), &grant.verifier, ctx.now().await?);
    Ok(person
        .ok_or_else(|| forbidden("this sign-in has waited for more than ten minutes, or is not valid; start again"))?)
}

async fn owner_of(ctx: &HandlerContext, person: &CompanyAccount) -> Result<Option<Name>, Reply<'static>> {
    Ok(ctx.read(reads::FindLinked { identity: person.identity }).await?.map(|account| account.name))
}

/// Refuses a company account that is linked already.
async fn unlinked(ctx: &HandlerContext, person: CompanyAccount) -> Result<CompanyAccount, Reply<'static>> {
    let Some(owner) = owner_of(ctx, &person).await? else { return Ok(person) };
    let name = person.label.name();
    Err(forbidden(&format!("the company account {name} is already linked to {owner}; sign in with it, or use another"))
        .into())
}

async fn ask_provider(ctx: &HandlerContext, grant: Option<Box<Grant>>) -> Result<ProviderAnswer, Reply<'static>> {
    match ctx.start(Job::AskProvider(grant)).await? {
        JobResult::Provider(ProviderAnswer::Refused(why)) => Err(forbidden(&why).into()),
        JobResult::Provider(ProviderAnswer::Unavailable) => {
            Err(Reply::retry(RetryCode::Busy, "the company login does not answer; try again later"))
        }
        JobResult::Provider(answer) => Ok(answer),
        _ => Err(Reply::retry(RetryCode::SlowDown, "too many sign-ins are in progress; try again in a moment")),
    }
}

async fn submit(ctx: &HandlerContext, entry: &CompanyEntry) -> Result<(), Reply<'static>> {
    let command = || Command::Company(Box::new(entry.clone()));
    let outcome = match ctx.predict_outcome(command()).await? {
        Some(refusal) => refusal,
        None => ctx.write(command()).await?,
    };
    let Outcome::Refused(refusal) = outcome else { return Ok(()) };
    Err(Reply::from(match (refusal.code, entry.action) {
        (ErrCode::Forbidden, CompanyAction::Login(_)) => Refusal::suspended(),
        (ErrCode::Forbidden, CompanyAction::Link(..)) => {
            forbidden("this account is already linked; a reset of its password unlinks it")
        }
        (ErrCode::Forbidden, CompanyAction::Redeem(..)) => forbidden(
            "this is no valid invitation or welcome link, or the cluster takes no more accounts; ask an admin",
        ),
        (ErrCode::Forbidden, CompanyAction::SignOut(..)) => {
            forbidden("this account is not linked; 'passwd' signs out its devices")
        }
        _ => refusal,
    }))
}

fn not_linked(person: &CompanyAccount) -> Refusal {
    let advice = "if you have a password, sign in with it and link your account in its settings, or else ask an admin for an invitation";
    Refusal::new(ErrCode::NoSuchUser, format!("no account here is linked to {}; {advice}", person.label.name()))
}

fn forbidden(why: &str) -> Refusal {
    Refusal::new(ErrCode::Forbidden, why.to_owned())
}
