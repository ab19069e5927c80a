//! `push`: the cluster's key, and the subscription of a login. A page repeats it after each login, so a repeat costs no entry.

use chat::{
    Answer, Change, Command, Device, Done, Outcome, PushChange, PushRequest, Query, Refusal, Reply, Speaker, TicketHash,
};

use crate::session::conversations::asking::refused;
use crate::session::conversations::talk::{Conclusion, Me};
use crate::session::jobs::{Job, JobDone};
use crate::session::messages::unknown;

/// `ticket`: that of the connection, if it has one.
pub async fn push(me: Me, speaker: Speaker, ticket: Option<TicketHash>, request: PushRequest) -> Conclusion {
    if let PushRequest::Subscribe(device) = &request
        && me.start(Job::CheckPoint(device.clone())).await? != JobDone::Right
    {
        return Err(Device::no_point().into());
    }
    let wanted = match (request, ticket) {
        (PushRequest::Key, _) => None,
        (_, None) => return Err(Refusal::no_ticket().into()),
        (PushRequest::End, Some(ticket)) => Some((ticket, None)),
        (PushRequest::Subscribe(device), Some(ticket)) => {
            me.config.push_hosts.allow(&device.endpoint())?;
            Some((ticket, Some(device)))
        }
    };
    let read = async || match me.read(Query::Subscription(ticket.map(|ticket| (speaker.id, ticket)))).await? {
        Answer::Subscription { key, device } => Ok((key, device)),
        other => Err(refused(&other)),
    };
    let (mut key, present) = read().await?;
    if matches!(wanted, Some((_, None))) {
        key = Some(String::new());
    } else if key.is_none() {
        let JobDone::PushKey(made) = me.start(Job::MakePushKey).await? else { return Err(unknown()) };
        change(&me, &speaker, PushChange::Key(made)).await?;
        // Another connection may have been first.
        (key, _) = read().await?;
    }
    if let Some((ticket, device)) = wanted.filter(|(_, device)| *device != present) {
        change(&me, &speaker, PushChange::Login(ticket, device)).await?;
    }
    Ok(me.done(Done::Later(&format!("push|{}", key.unwrap_or_default()))))
}

async fn change(me: &Me, speaker: &Speaker, change: PushChange) -> Result<(), Reply<'static>> {
    let change = Change::Push(change);
    match me.write(Command::Change { speaker: speaker.clone(), key: None, change: change.clone() }).await? {
        Outcome::Refused(Refusal { code, .. }) => Err(change.refusal(code).into()),
        _ => Ok(()),
    }
}
