//! Prepares a program's new account for its first message: joins its rooms, and obtains a ticket. If this creates a room, every message in
//! it alerts its members, and the next account that joins becomes its owner.

use std::path::Path;

use chat::{ErrCode, Name, OkLine, Reply};
use plainsong_client::{Client, Fetch, Remember, RequestError, Verdict};
use plainsong_command::access::Servers;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_terminal::send::judge;

use super::AccountArgs;

/// Logs in as the account `name`, joins the rooms in `args`, and prints a ticket if `args` asks for one.
pub(super) fn run(args: &AccountArgs, name: &Name, password: &str, file: &Path) -> Result<(), Failure> {
    if args.rooms.is_empty() && !args.ticket {
        return Ok(());
    }
    let name = name.as_str();
    let servers = Servers::find(&[], file)?;
    let mut options = servers.clone().options();
    options.fetch = Fetch::Nothing;
    options.remember = Remember::Password;
    let starting = async {
        servers.warn_if_exposed().await;
        let (client, events) = Client::connect(options).await?;
        drop(events);
        let ended = |error: RequestError| Failure::of(Exit::Unavailable, &error);
        let entered = client.login(name, Some(password)).await.map_err(ended)?;
        judge(&entered, &format!("{name} cannot log in"), "")?;
        // Only the ticket can log in to some accounts, so a room that refuses must not keep it from being printed.
        let mut refusals = Vec::new();
        for room in &args.rooms {
            let before = client.request(format!("members|{room}")).await.map_err(ended)?.final_line;
            let is_new = before.verdict() == Verdict::Err(Some(ErrCode::NoSuchRoom));
            let joined = client.request(format!("join|{room}")).await.map_err(ended)?.final_line;
            if let Err(refusal) = judge(&joined, &format!("{name} could not join {room}"), "") {
                refusals.push(refusal);
                continue;
            }
            output::print_stderr(&format!("{name} has joined {room}"));
            if is_new {
                set(&client, room, "notify|all", "every message there alerts its members").await.map_err(ended)?;
            }
            // An account with a ticket or a password file belongs to a program, which leaves the ownership of the room to a person.
            if is_new || args.ticket || args.to.is_some() {
                set(&client, room, "inherit|no", &format!("{name} will not inherit the room when its owner leaves"))
                    .await
                    .map_err(ended)?;
                set(&client, room, "owner|*", "the next account that joins becomes its owner").await.map_err(ended)?;
            }
        }
        if args.ticket {
            let answer = client.request("ticket").await.map_err(ended)?.final_line;
            judge(&answer, &format!("cannot create a ticket for {name}"), "")?;
            if let Reply::Ok(OkLine::Ticket { ticket }) = answer.reply() {
                output::print(&format!("{}\n", ticket.0))?;
            }
        }
        let Some(first) = refusals.first() else { return Ok(()) };
        let reasons: Vec<String> = refusals.iter().map(Failure::to_string).collect();
        let ticket = if args.ticket { "; the ticket that was printed is valid" } else { "" };
        Err(Failure::new(
            first.exit(),
            format!("{}\nnext: have a member add {name} to the room{ticket}", reasons.join("\n")),
        ))
    };
    block_on(starting)?.map_err(|failure| failure.within("the account exists"))
}

/// Changes a setting of a room, if the account may.
async fn set(client: &Client, room: &Name, setting: &str, effect: &str) -> Result<(), RequestError> {
    let answer = client.request(format!("set|{room}|{setting}")).await?.final_line;
    match answer.verdict() {
        Verdict::Ok => output::print_stderr(&format!("{room}: {effect}")),
        Verdict::Err(Some(ErrCode::Forbidden)) => {}
        _ => output::print_stderr(&format!("`set|{room}|{setting}` failed: {answer}")),
    }
    Ok(())
}
