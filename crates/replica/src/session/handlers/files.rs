//! Handlers for messages with files. Only the HTTP listener makes these requests, in a session of its own ([`SessionConfig::send_only`]),
//! when it has received a file or is about to serve one.
//!
//! [`SessionConfig::send_only`]: crate::session::SessionConfig::send_only

use chat::{
    Command, ErrCode, File, Key, Mentions, MessageExtras, Name, OkLine, Outcome, Principal, Refusal, Text, reads,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::{explain, unexpected_answer};
use crate::session::messages::{FileDurability, FileRequest, SessionOp, SessionResponse, unknown};

pub async fn file(ctx: HandlerContext, principal: Principal, asked: FileRequest) -> HandlerResult {
    match asked {
        FileRequest::Of(id) => {
            ctx.needs_login();
            let file = ctx.read(reads::FindFile { account: principal.id, id }).await.map_err(|reply| {
                explain(
                    reply,
                    Refusal::new(ErrCode::NoSuchMessage, "no message that you can read has this id and a file"),
                )
            })?;
            ctx.keep(&file, FileDurability::This).await?;
            Ok(ctx.done(OkLine::File { file }))
        }
        FileRequest::May { to, text } => {
            let command = message(principal, ctx.key.clone(), (to, text), MessageExtras::default());
            match ctx.predict_outcome(command.clone()).await? {
                None => Ok(ctx.done(OkLine::FileAllowed)),
                // There was a request with this key. `Send` compares the two, because the file is not known yet.
                Some(Outcome::Sent { .. } | Outcome::Refused(Refusal { code: ErrCode::KeyReused, .. })) => {
                    Ok(ctx.done(OkLine::FileKnown))
                }
                Some(outcome) => {
                    outcome.reply(&command).map(|reply| ctx.reply(&reply)).ok_or_else(|| unexpected_answer(&outcome))
                }
            }
        }
        FileRequest::Send { file, replies_to, is_broadcast, to, text } => {
            ctx.keep(&file, FileDurability::Quorum).await?;
            let extras = MessageExtras {
                replies_to,
                is_broadcast,
                file: Some(Box::new(file.clone())),
                ..MessageExtras::default()
            };
            let mut command = message(principal, ctx.key.clone(), (to, text), extras);
            let outcome = ctx.write_message(&mut command).await?;
            if matches!(outcome, Outcome::Sent { .. }) {
                // Replicas that had it before may have forgotten it, and others may count now.
                ctx.keep(&file, FileDurability::Quorum).await.map_err(|_| unknown())?;
            }
            outcome.reply(&command).map(|reply| ctx.reply(&reply)).ok_or_else(|| unexpected_answer(&outcome))
        }
    }
}

fn message(principal: Principal, key: Option<Key>, (to, text): (Name, Text), extras: MessageExtras) -> Command {
    let context = MessageExtras { mentions: Mentions::of(text.as_str()), ..extras };
    Command::Send { principal, key, to, text, context }
}

impl HandlerContext {
    async fn keep(&self, file: &File, by: FileDurability) -> Result<(), chat::Reply<'static>> {
        match self.ask(SessionOp::KeepFile(file.hash, file.bytes, by)).await? {
            SessionResponse::Kept => Ok(()),
            other => Err(unexpected_answer(&other)),
        }
    }
}
