//! The handler for `contact`.

use bytes::BytesMut;
use chat::pager::{
    Contact, ContactAction, ContactChange, ContactMethod, ContactRequest, ContactState, OwnContacts, PageResult,
    PhoneKey, PhonePage, ServiceId,
};
use chat::{
    Change, DataLine, ErrCode, Name, OkLine, Outcome, PageFields, PasswordFingerprint, Principal, Refusal, Reply,
    TicketHash, reads,
};
use qrcodegen::{QrCode, QrCodeEcc};

use super::changes::attempt;
use super::context::{HandlerContext, HandlerResult};
use super::operations::unexpected_answer;
use super::tickets::push;
use crate::session::messages::{PagingServices, PhoneTest, SessionOp, SessionResponse, unknown};

/// Handles `contact`. `password` is `None` after a login by ticket, and `ticket` is the hash of the connection's ticket.
pub async fn contact(
    ctx: HandlerContext,
    me: Principal,
    password: Option<PasswordFingerprint>,
    ticket: Option<TicketHash>,
    request: ContactRequest,
) -> HandlerResult {
    let SessionResponse::PagingServices(services) = ctx.ask(SessionOp::PagingServices).await? else {
        return Err(unknown());
    };
    let by_password = || password.ok_or(Refusal::by_ticket());
    let (method, action) = match request {
        ContactRequest::List => return list(ctx, &me, &services, password.is_some()).await,
        ContactRequest::Reach(room) => return reach(ctx, &me, &services, room).await,
        ContactRequest::Verdict(room) => return verdict(ctx, &me, &services, room).await,
        ContactRequest::Qr => {
            by_password()?;
            return qr_code(ctx, &me, &services).await;
        }
        ContactRequest::Test(method) => {
            let result = match method {
                ContactMethod::Push => test_push(&ctx, &me, ticket).await?,
                _ => test_phone(&ctx, &me, &services, method).await?,
            };
            let page = PageFields { outcome: result.outcome(), reason: &result.reason() };
            return Ok(ctx.done(OkLine::ContactTest { method: method.as_str(), page }));
        }
        ContactRequest::AddNtfy => {
            let topic = ServiceId::from_bits(ctx.random_bits().await?);
            (ContactMethod::Ntfy, ContactAction::Add(by_password()?, new_key(&ctx).await?, topic))
        }
        ContactRequest::AddPushover(user) => {
            (ContactMethod::Pushover, ContactAction::Add(by_password()?, new_key(&ctx).await?, user))
        }
        ContactRequest::Remove(method) => (method, ContactAction::Remove(by_password()?)),
        ContactRequest::Confirm(method) => (method, ContactAction::Confirm(by_password()?)),
        ContactRequest::Tested => {
            (ContactMethod::Push, ContactAction::Tested(push::prepare_test(&ctx, &me, ticket).await?.subscription.id))
        }
    };
    if let ContactAction::Add(..) = action {
        require_service(&services, method)?;
    }
    let change = Change::Contact(ContactChange { method, action });
    let outcome = apply(&ctx, &me, &change).await?;
    Ok(ctx.done(change.answer(&outcome).ok_or_else(|| unexpected_answer(&outcome))?))
}

async fn new_key(ctx: &HandlerContext) -> Result<PhoneKey, Reply<'static>> {
    Ok(PhoneKey(ctx.random_bits().await?.to_be_bytes()))
}

fn require_service(services: &PagingServices, method: ContactMethod) -> Result<(), Refusal> {
    if services.methods.contains(&method) {
        return Ok(());
    }
    Err(Refusal::new(
        ErrCode::Forbidden,
        format!("{} is not set up; ask the operator to set oncall.{method}", method.title()),
    ))
}

async fn apply(ctx: &HandlerContext, me: &Principal, change: &Change) -> Result<Outcome, Reply<'static>> {
    match attempt(ctx, me, None, change).await? {
        Outcome::Refused(refusal) => Err(change.refusal(refusal.code).into()),
        outcome => Ok(outcome),
    }
}

/// A topic gives access to pages and their buttons after the ticket has been revoked, so only a login by password sees addresses.
async fn list(ctx: HandlerContext, me: &Principal, services: &PagingServices, shows_addresses: bool) -> HandlerResult {
    ctx.needs_login();
    ctx.room().await?;
    let contacts = ctx.read(reads::ReadContacts { account: me.id, rooms: Vec::new() }).await?.contacts;
    let mut lines = BytesMut::new();
    for method in &services.methods {
        let url = if *method == ContactMethod::Ntfy { &services.ntfy_url } else { "" };
        DataLine::Service { method: method.as_str(), url }.write(&mut lines);
    }
    for Contact { method, state, tested, address, .. } in &contacts {
        let address = if shows_addresses { address.as_str() } else { "" };
        let tested = tested.map(|(_, time)| time);
        DataLine::Contact { method: method.as_str(), state: state.as_str(), tested, address }.write(&mut lines);
    }
    ctx.print_lines(&lines);
    Ok(ctx.done(OkLine::Contacts { count: contacts.len() as u64 }))
}

/// Handles `contact|qr`. The code is made here, so that the topic reaches no other service.
async fn qr_code(ctx: HandlerContext, me: &Principal, services: &PagingServices) -> HandlerResult {
    ctx.needs_login();
    require_service(services, ContactMethod::Ntfy)?;
    ctx.room().await?;
    let contacts = ctx.read(reads::ReadContacts { account: me.id, rooms: Vec::new() }).await?.contacts;
    let Some(phone) = contacts.into_iter().find(|contact| contact.method == ContactMethod::Ntfy) else {
        return Err(Refusal::new(ErrCode::Forbidden, "you have no ntfy topic; 'contact|ntfy' creates one").into());
    };
    let link = subscription_link(&services.ntfy_url, phone.address.as_str());
    let code = QrCode::encode_text(&link, QrCodeEcc::Medium)
        .map_err(|_| Refusal::new(ErrCode::TooLong, "oncall.ntfy.url is too long for a QR code"))?;
    let mut lines = BytesMut::new();
    for y in 0..code.size() {
        let modules = String::from_iter((0..code.size()).map(|x| if code.get_module(x, y) { '1' } else { '0' }));
        DataLine::Qr { modules: &modules }.write(&mut lines);
    }
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::ContactQr { link: &link }))
}

/// Returns the link that makes ntfy's Android app subscribe to a topic. The app assumes HTTPS, unless the link says otherwise.
fn subscription_link(server: &str, topic: &str) -> String {
    let (scheme, rest) = server.split_once("://").unwrap_or(("https", server));
    let query = if scheme.eq_ignore_ascii_case("http") { "?secure=false" } else { "" };
    format!("ntfy://{}/{topic}{query}", rest.trim_end_matches('/'))
}

/// Reads the contacts of a room's schedule. It refuses an account that is not a member.
async fn read_reach(
    ctx: &HandlerContext,
    me: &Principal,
    room: &Name,
) -> Result<Vec<(Name, Vec<Contact>)>, Reply<'static>> {
    ctx.needs_login();
    ctx.room().await?;
    ctx.read(reads::ReadReach { account: me.id, room: room.clone() }).await
}

async fn verdict(ctx: HandlerContext, me: &Principal, services: &PagingServices, room: Name) -> HandlerResult {
    read_reach(&ctx, me, &room).await?;
    let SessionResponse::PagingVerdict(findings) = ctx.ask(SessionOp::PagingVerdict(room.clone())).await? else {
        return Err(unknown());
    };
    let mut lines = BytesMut::new();
    for finding in &findings {
        finding.line().write(&mut lines);
    }
    ctx.print_in_pieces(lines.into()).await?;
    let without_findings = if services.rooms.contains(&room) { "ready" } else { "unlisted" };
    let verdict = findings.first().map_or(without_findings, |worst| worst.level.as_str());
    Ok(ctx.done(OkLine::Verdict { room: room.as_str(), verdict }))
}

async fn reach(ctx: HandlerContext, me: &Principal, services: &PagingServices, room: Name) -> HandlerResult {
    let people = read_reach(&ctx, me, &room).await?;
    let is_listed = services.rooms.contains(&room);
    let mut lines = BytesMut::new();
    for (name, mut contacts) in people {
        contacts.retain(|one| {
            one.method == ContactMethod::Push || is_listed && one.rings() && services.methods.contains(&one.method)
        });
        let methods = contacts.iter().map(|one| one.method.as_str()).collect();
        contacts.retain(|one| one.tested.is_some() && one.state == ContactState::Active);
        let tested = contacts.iter().map(|one| one.method.as_str()).collect();
        DataLine::Reach { name: name.as_str(), methods, tested }.write(&mut lines);
        for (method, (_, time)) in contacts.iter().filter_map(|one| Some((one.method, one.tested?))) {
            DataLine::ReachTested { name: name.as_str(), method: method.as_str(), time }.write(&mut lines);
        }
    }
    ctx.print_in_pieces(lines.into()).await?;
    let command = services.has_command.then_some("command");
    let services = command.into_iter().chain(services.methods.iter().map(|method| method.as_str())).collect();
    Ok(ctx.done(OkLine::Reach { room: room.as_str(), is_listed, services }))
}

async fn test_phone(
    ctx: &HandlerContext,
    me: &Principal,
    services: &PagingServices,
    method: ContactMethod,
) -> Result<PageResult, Reply<'static>> {
    require_service(services, method)?;
    let OwnContacts { contacts, is_member, key } =
        ctx.read(reads::ReadContacts { account: me.id, rooms: services.rooms.clone() }).await?;
    let change = Change::Contact(ContactChange { method, action: ContactAction::Test { is_member } });
    let (Some(contact), Some(key)) = (contacts.into_iter().find(|contact| contact.method == method), key) else {
        return Err(change.refusal(ErrCode::Forbidden).into());
    };
    let Outcome::Counted(index) = apply(ctx, me, &change).await? else { return Err(unknown()) };
    let page = PhonePage::test(me.id, &contact, index, ctx.now().await?);
    match ctx.ask(SessionOp::TestPhone(Box::new(PhoneTest { page, contact, key }))).await? {
        SessionResponse::PhoneTested(result) => Ok(result),
        other => Err(unexpected_answer(&other)),
    }
}

async fn test_push(
    ctx: &HandlerContext,
    me: &Principal,
    ticket: Option<TicketHash>,
) -> Result<PageResult, Reply<'static>> {
    let mut test = push::prepare_test(ctx, me, ticket).await?;
    test.is_page = true;
    let action = ContactAction::Test { is_member: false };
    apply(ctx, me, &Change::Contact(ContactChange { method: ContactMethod::Push, action })).await?;
    Ok(if push::send_test(ctx, test).await? { PageResult::Accepted } else { PageResult::PushFailed })
}
