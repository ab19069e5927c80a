//! Handlers for changes that are checked against the state before they are written ([`chat::Change`]), for `reply`, and for the forms
//! of `notify` and `block` that change nothing.

use bytes::BytesMut;
use chat::{
    Access, AccountId, AdminAction, Change, Command, DataLine, ErrCode, Key, Mentions, MessageExtras, MessageId, Name,
    OkLine, Outcome, Principal, Refusal, Reply, RoomChange, RoomRequest, Text, reads,
};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::lines::ListingKind;
use super::operations::{unexpected_answer, written};
use crate::session::messages::{PostedReply, SessionOp, unknown};

/// The most log entries for one change. A full room needs 26, unless other requests keep adding to its work.
const STEPS_MAX: usize = 200;

pub async fn handle_change(
    ctx: HandlerContext,
    principal: Principal,
    key: Option<Key>,
    change: Change,
) -> HandlerResult {
    let mut outcome = attempt(&ctx, &principal, key.as_ref(), &change).await?;
    // An earlier attempt with this key can have been applied meanwhile, in the other form of the change.
    if outcome == Outcome::refused(ErrCode::KeyReused) {
        outcome = attempt(&ctx, &principal, key.as_ref(), &change).await?;
    }
    match (&outcome, change.answer(&outcome)) {
        (Outcome::Refused(refusal), _) => Err(change.refusal(refusal.code).into()),
        (_, Some(answer)) => {
            if let Change::Admin(action) = &change {
                log::info!("the admin {} {}", principal.name, action.describe());
            }
            if let Change::Picture(removal) = &change
                && removal.name != principal.name
            {
                log::info!("the admin {} has removed the picture of {}", principal.name, removal.name);
            }
            if let Change::Admin(AdminAction::Suspend(name)) = &change {
                // A refusal would say that nothing was done.
                print_access(&ctx, principal.id, name.clone()).await.map_err(|_| unknown())?;
            }
            Ok(ctx.done(answer))
        }
        _ => Err(unexpected_answer(&outcome)),
    }
}

/// Prints the invitations and keys that a suspended account knows.
async fn print_access(ctx: &HandlerContext, admin: AccountId, name: Name) -> Result<(), Reply<'static>> {
    let access = ctx.read(reads::ListAccess { name, admin: Some(admin), now: ctx.now().await? }).await?;
    ctx.room().await?;
    ctx.print_in_pieces(written(access.iter().map(Access::line)).into()).await
}

/// Writes a change, unless the state already shows its outcome: a refusal, or the first answer to its key.
pub(super) async fn attempt(
    ctx: &HandlerContext,
    principal: &Principal,
    key: Option<&Key>,
    change: &Change,
) -> Result<Outcome, Reply<'static>> {
    let command_for = |change| Command::Change { principal: principal.clone(), key: key.cloned(), change };
    let mut command = command_for(change.clone());
    let mut predicted = ctx.predict_outcome(command.clone()).await?;
    if let Some(Outcome::Refused(refusal)) = &predicted
        && let Some(other) = change.fallback_for(refusal.code)
    {
        command = command_for(other);
        predicted = ctx.predict_outcome(command.clone()).await?;
    }
    if let Some(outcome) = predicted {
        return Ok(outcome);
    }
    refuse_misnamed(ctx, &command).await?;
    for step in 0..STEPS_MAX {
        match ctx.write(command.clone()).await {
            Ok(Outcome::Unfinished) => {}
            // The refusal would say that nothing was done.
            Err(_) if step > 0 => break,
            result => return result,
        }
    }
    Err(unknown())
}

/// Refuses a `join` that would create a room whose name could be mistaken for another. The rules that apply the log do not check this.
async fn refuse_misnamed(ctx: &HandlerContext, command: &Command) -> Result<(), Reply<'static>> {
    let Command::Change {
        principal, change: Change::Room(RoomRequest { room, change: RoomChange::Join(None) }), ..
    } = command
    else {
        return Ok(());
    };
    let Err(misnamed) = room.check_new_name() else { return Ok(()) };
    let query = reads::ListMembers { account: principal.id, room: room.clone(), after: None, limit: 0 };
    match ctx.try_read(SessionOp::ReadLocal, query).await? {
        Err(ErrCode::NoSuchRoom) => Err(Refusal::from(misnamed).into()),
        _ => Ok(()),
    }
}

/// Handles `reply` and `broadcast`: sends a message to the chat of the message `id`.
pub async fn reply(
    ctx: HandlerContext,
    principal: Principal,
    id: MessageId,
    text: Text,
    is_broadcast: bool,
) -> HandlerResult {
    let key = ctx.key.clone();
    let to = ctx.read(reads::FindPartner { account: principal.id, id, key: key.clone() }).await?;
    let mentions = Mentions::of(text.as_str());
    let context = MessageExtras { mentions, replies_to: Some(id), is_broadcast, ..MessageExtras::default() };
    let mut command = Command::Send { principal, key, to, text, context };
    let outcome = ctx.write_message(&mut command).await?;
    outcome.reply(&command).map(|reply| ctx.reply(&reply)).ok_or_else(|| unexpected_answer(&outcome))
}

/// Handles a `POST` of text with `reply=`. As in any such text, `@here` and `@channel` mention nobody.
pub async fn posted_reply(ctx: HandlerContext, principal: Principal, reply: PostedReply) -> HandlerResult {
    let PostedReply { original, is_broadcast, to, text } = reply;
    let mut mentions = Mentions::of(text.as_str());
    mentions.drop_aliases_of_all();
    let no_chat = if to.is_room() { ErrCode::NoSuchRoom } else { ErrCode::NoSuchUser };
    let context = MessageExtras { mentions, replies_to: Some(original), is_broadcast, ..MessageExtras::default() };
    let mut command = Command::Send { principal, key: ctx.key.clone(), to, text, context };
    let outcome = match ctx.predict_outcome(command.clone()).await? {
        Some(outcome) => outcome,
        None => ctx.write_message(&mut command).await?,
    };
    let reply = outcome.reply(&command).ok_or_else(|| unexpected_answer(&outcome))?;
    if matches!(&outcome, Outcome::Refused(refusal) if refusal.code == no_chat) {
        let why = "the chat in the URL does not exist, or does not have the message that `reply` names";
        return Err(Refusal::new(no_chat, why).into());
    }
    Ok(ctx.reply(&reply))
}

pub async fn levels(ctx: HandlerContext, principal: Principal) -> HandlerResult {
    ctx.needs_login();
    let levels = ctx.read(reads::ListLevels { principal }).await?;
    let lines: String = levels.iter().map(|level| format!("{level}\n")).collect();
    Ok(HandlerOutcome::Lines(BytesMut::from(lines.as_str()), ListingKind::Levels))
}

/// Handles `notify|#room`: answers with the account's notification level in the room, and the room's default.
pub async fn room_levels(ctx: HandlerContext, account: AccountId, room: Name) -> HandlerResult {
    ctx.needs_login();
    let (own, default) = ctx.read(reads::ReadRoomLevels { account, room: room.clone() }).await?;
    Ok(ctx.done(OkLine::RoomLevels { room: room.as_str(), own, default }))
}

pub async fn blocked(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let names = ctx.read(reads::ListBlocked { account }).await?;
    Ok(HandlerOutcome::Lines(written(names.iter().map(|name| DataLine::User(name.as_str()))), ListingKind::Blocked))
}
