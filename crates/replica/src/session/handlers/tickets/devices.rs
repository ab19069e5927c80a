//! The handler for `device`.

use bytes::BytesMut;
use chat::pager::{Contact, ContactAction, ContactChange, ContactMethod, ContactState, ScheduleChange};
use chat::{
    Change, Command, DataLine, DeviceId, DeviceRequest, Devices, DisplayName, ErrCode, FormerTicket, LabelChange,
    LingeringSignOut, ListedTicket, Millis, OkLine, Outcome, PasswordFingerprint, Principal, Refusal, Reply,
    TicketHash, reads,
};

use crate::session::handlers::changes::handle_change;
use crate::session::handlers::context::{HandlerContext, HandlerResult};
use crate::session::messages::{SessionOp, SessionResponse, unknown};

/// The connection that asks.
pub struct DeviceOwner {
    pub principal: Principal,
    /// The password of its login, or `None` after a login by ticket.
    pub password: Option<PasswordFingerprint>,
    /// The ticket that its `ticket|end` would revoke.
    pub ticket: Option<TicketHash>,
}

/// A device, as its owner sees it.
struct ListedDevice<'a> {
    id: DeviceId,
    hash: Option<TicketHash>,
    label: &'a str,
    used: Option<Millis>,
    gets_pages: bool,
    /// Whether it is the connection that asks.
    is_own: bool,
    is_unconfirmed: bool,
}

impl<'a> ListedDevice<'a> {
    fn new(id: DeviceId, label: &'a str) -> Self {
        Self { id, label, hash: None, used: None, gets_pages: false, is_own: false, is_unconfirmed: false }
    }

    fn of_ticket(ticket: &'a ListedTicket, owner: &DeviceOwner) -> Self {
        Self {
            hash: Some(ticket.hash),
            used: ticket.details.used,
            gets_pages: ticket.is_subscribed,
            is_own: owner.ticket == Some(ticket.hash),
            ..Self::new(DeviceId::Ticket(ticket.id), ticket.details.label.as_ref().map_or("", DisplayName::as_str))
        }
    }

    fn of_lingering(ticket: &'a FormerTicket, is_own: bool, now: Millis) -> Self {
        let label = ticket.label.as_ref().map_or("", DisplayName::as_str);
        Self { used: Some(now), is_own, ..Self::new(DeviceId::Ticket(ticket.id), label) }
    }

    /// `services` are those that the operator has set up.
    fn of_phone(phone: &Contact, services: &[ContactMethod]) -> Self {
        Self {
            used: phone.tested.map(|(_, time)| time),
            gets_pages: services.contains(&phone.method),
            is_unconfirmed: phone.state == ContactState::Unconfirmed,
            ..Self::new(DeviceId::Phone(phone.method), phone.method.title())
        }
    }

    fn is_last_paged_of(&self, all: &[Self]) -> bool {
        all.iter().all(|other| other.gets_pages == (other.id == self.id))
    }
}

pub async fn device(ctx: HandlerContext, owner: DeviceOwner, request: DeviceRequest) -> HandlerResult {
    let SessionResponse::PagingServices(services) = ctx.ask(SessionOp::PagingServices).await? else {
        return Err(unknown());
    };
    if request == DeviceRequest::List {
        ctx.needs_login();
        ctx.room().await?;
    }
    let devices = ctx.read(reads::ListDevices { account: owner.principal.id }).await?;
    let now = ctx.now().await?;
    match request {
        DeviceRequest::List => Ok(ctx.done(print(&ctx, &listed(&devices, &owner, &services.methods, now)))),
        DeviceRequest::Label { label, is_suggestion } => {
            let Some(change) = label_change(&owner, devices, label, is_suggestion)? else {
                return Ok(ctx.done(OkLine::DeviceLabel));
            };
            handle_change(ctx, owner.principal, None, Change::Label(change)).await
        }
        DeviceRequest::Remove { id, is_confirmed } => {
            let all = listed(&devices, &owner, &services.methods, now);
            let command = removal(owner, &all, id, is_confirmed)?;
            drop(all);
            drop(devices);
            match ctx.write(command).await? {
                Outcome::Refused(refusal) => Err(Reply::from(refusal)),
                _ => Ok(ctx.done(OkLine::DeviceRemoved { id: &id.to_string() })),
            }
        }
    }
}

fn listed<'a>(
    devices: &'a Devices,
    owner: &DeviceOwner,
    services: &[ContactMethod],
    now: Millis,
) -> Vec<ListedDevice<'a>> {
    let mut all = Vec::from_iter(devices.tickets.iter().map(|ticket| ListedDevice::of_ticket(ticket, owner)));
    all.extend(devices.lingering.iter().map(|(ticket, is_own)| ListedDevice::of_lingering(ticket, *is_own, now)));
    all.extend(devices.phones.iter().map(|phone| ListedDevice::of_phone(phone, services)));
    all.extend(devices.has_calendar_key.then(|| ListedDevice::new(DeviceId::Calendar, "Calendar link")));
    all
}

/// Prints the data lines, and returns the final one.
fn print(ctx: &HandlerContext, all: &[ListedDevice<'_>]) -> OkLine<'static> {
    let mut lines = BytesMut::new();
    for device in all {
        let words = [
            ("own", device.is_own),
            ("phone", matches!(device.id, DeviceId::Phone(_))),
            ("pages", device.gets_pages),
            ("last", device.is_last_paged_of(all)),
            ("unconfirmed", device.is_unconfirmed),
            ("revoked", matches!((device.id, device.hash), (DeviceId::Ticket(_), None))),
        ];
        let words = words.into_iter().filter_map(|(word, applies)| applies.then_some(word)).collect();
        DataLine::Device { id: &device.id.to_string(), used: device.used, words, label: device.label }
            .write(&mut lines);
    }
    ctx.print_lines(&lines);
    OkLine::Devices { count: all.len() as u64 }
}

/// Returns the change that labels the connection's ticket, or `None` if a suggestion needs none.
fn label_change(
    owner: &DeviceOwner,
    devices: Devices,
    label: DisplayName,
    is_suggestion: bool,
) -> Result<Option<LabelChange>, Refusal> {
    let hash = owner.ticket.ok_or(Refusal::no_ticket())?;
    let ticket = devices.tickets.into_iter().find(|ticket| ticket.hash == hash).ok_or(Refusal::ticket_revoked())?;
    let label = match ticket.details.label {
        _ if !is_suggestion => label,
        None => label,
        // After a login by password, only this entry ties the connection to its ticket.
        Some(known) if owner.password.is_some() => known,
        Some(_) => return Ok(None),
    };
    Ok(Some(LabelChange { ticket: ticket.id, label }))
}

/// Checks that the connection may remove a device, and returns the command that does.
fn removal(owner: DeviceOwner, all: &[ListedDevice<'_>], id: DeviceId, is_confirmed: bool) -> Result<Command, Refusal> {
    let Some(device) = all.iter().find(|device| device.id == id) else {
        return Err(Refusal::new(ErrCode::BadRequest, "you have no device with this id; 'device' lists your devices"));
    };
    // Otherwise a thief could sign the owner out, and silence their pages.
    if owner.password.is_none() && !device.is_own && id != DeviceId::Calendar {
        return Err(Refusal::by_ticket());
    }
    if device.is_last_paged_of(all) && !is_confirmed {
        let text = format!("this is the last of your devices that gets pages; 'device|remove|{id}|anyway' removes it");
        return Err(Refusal::new(ErrCode::Forbidden, text));
    }
    let DeviceOwner { principal, password, .. } = owner;
    Ok(match (id, device.hash, password) {
        (_, Some(ticket), _) => Command::Ticket { principal, password_fingerprint: password, ticket, ends: true },
        (DeviceId::Ticket(ticket), None, _) => {
            Command::Change { principal, key: None, change: Change::SignOut(LingeringSignOut(ticket)) }
        }
        (DeviceId::Phone(method), _, Some(password)) => {
            let change = Change::Contact(ContactChange { method, action: ContactAction::Remove(password) });
            Command::Change { principal, key: None, change }
        }
        (DeviceId::Calendar, ..) => {
            Command::Change { principal, key: None, change: Change::Schedule(Box::new(ScheduleChange::FeedKey(None))) }
        }
        (DeviceId::Phone(_), _, None) => unreachable!("a phone needs the password"),
    })
}
