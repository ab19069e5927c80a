//! Handlers for `mentions`, and for the messages that mention a person on call.
//!
//! The state knows only who was last announced as being on call, which lags behind an override or the clock, and no rule may work out
//! more. So such a message is a barrier that first reads the schedules, as `oncall` does, and its entry names the people.

use chat::{
    AccountId, Command, DataLine, MentionWarnings, Mentions, MessageId, Name, OkLine, OnCallMention, Outcome,
    Principal, Reply, Text, reads,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::unexpected_answer;
use crate::on_call::order::Order;

/// Handles `mentions|id`: lists the `@` names in a message that may not have reached whom its writer meant.
pub async fn check(ctx: HandlerContext, account: AccountId, id: MessageId) -> HandlerResult {
    ctx.needs_login();
    let MentionWarnings { unmatched, shadowed } = ctx.read(reads::CheckMentions { account, id }).await?;
    for mention in &unmatched {
        ctx.print_data(&DataLine::Unmatched { name: mention.name.as_str(), has_account: mention.has_account });
    }
    for mention in &shadowed {
        ctx.print_data(&DataLine::Shadowed { name: mention.name.as_str(), room: mention.room.as_str() });
    }
    Ok(ctx.done(OkLine::Mentions { count: (unmatched.len() + shadowed.len()) as u64 }))
}

/// Handles `mentions|#room|text`: lists how many people a message would reach through the rooms that it mentions.
pub async fn reach(ctx: HandlerContext, writer: Principal, room: Name, text: Text) -> HandlerResult {
    ctx.needs_login();
    let mentions = Mentions::of(text.as_str());
    drop(text);
    let rooms = ctx.read(reads::CountReach { writer, room, mentions }).await?;
    for (room, people) in &rooms {
        ctx.print_data(&DataLine::Reaches { room: room.as_str(), people: *people });
    }
    Ok(ctx.done(OkLine::Mentions { count: rooms.len() as u64 }))
}

/// Writes a message, and answers with its outcome.
pub async fn send(ctx: HandlerContext, mut command: Command) -> HandlerResult {
    let outcome = ctx.write_message(&mut command).await?;
    outcome.reply(&command).map(|reply| ctx.reply(&reply)).ok_or_else(|| unexpected_answer(&outcome))
}

impl HandlerContext {
    /// Writes a message, after it has added who is on call for its mentions.
    pub(super) async fn write_message(&self, command: &mut Command) -> Result<Outcome, Reply<'static>> {
        if let Command::Send { principal, to, context, .. } = command
            && context.mentions.may_mean_on_call()
        {
            let mentions = context.mentions.clone();
            let query = reads::FindOnCallRooms { writer: principal.clone(), to: to.clone(), mentions };
            context.on_call = Box::pin(self.find_on_call(query)).await?;
        }
        self.write(command.clone()).await
    }

    /// Each schedule is a read of its own, so that no step takes long.
    async fn find_on_call(&self, query: reads::FindOnCallRooms) -> Result<Box<[OnCallMention]>, Reply<'static>> {
        let rooms = self.read(query).await?;
        let now = self.now().await?;
        let mut found = Vec::new();
        for (name, room) in rooms {
            let Some(schedule) = self.read_local(reads::ReadScheduleById { room }).await? else { continue };
            let account = Order::new(&schedule).on_call(schedule.duty.time_at(now));
            found.extend(account.map(|account| OnCallMention { name, room, account }));
        }
        Ok(found.into())
    }
}
