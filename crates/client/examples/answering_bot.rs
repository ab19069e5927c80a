//! A bot that answers direct messages, and room messages that address it, whatever happens to the replicas meanwhile.
//!
//! ```text
//! cargo run -- cluster                                                          # in one terminal
//! cargo run -p plainsong-client --example answering_bot -- echo 127.0.0.1:5001 '#ops'    # in another
//! printf 'create|dora\njoin|#ops\nsend|#ops|@echo are you there?\n' | nc 127.0.0.1 5002  # and in a third
//! ```
//!
//! It is given one replica and learns the others from it. It misses nothing, even while it is not running: direct messages wait for it, and
//! in a room it continues from its own read mark. Each answer has an idempotency key derived from the id of the message it answers. So a
//! message that arrives again, because the bot was killed while handling it, is not answered twice.

use std::error::Error;

use plainsong_client::{Client, ClientOptions, Event, Message, RequestError, Verdict};

/// The number of missed messages that are fetched at a time. With more answers than the client can queue, the event loop would block.
const PAGE: u32 = 200;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1);
    let Some(name) = args.next() else { return Err("usage: answering_bot NAME HOST:PORT… [#ROOM…]".into()) };
    let (rooms, servers): (Vec<_>, Vec<_>) = args.partition(|arg| arg.starts_with('#'));
    let mut options = ClientOptions::new(servers);
    options.learn_servers = true;
    let (client, mut events) = Client::connect(options).await?;

    // The account is new, or the bot has been here before.
    if client.create(&name, None).await?.verdict() != Verdict::Ok {
        let login = client.login(&name, None).await?;
        if login.verdict() != Verdict::Ok {
            return Err(login.to_string().into());
        }
        // Fetch what arrived while the bot was away. These messages are events like any other.
        client.submit("deliver|").await?;
    }
    for room in rooms {
        client.submit(format!("join|{room}")).await?;
    }

    // Never `request`, which waits for the reply: this loop must go on reading, or nothing is read at all.
    while let Some(event) = events.next().await {
        match event {
            Event::Message(message) => {
                answer(&client, &name, &message).await?;
                if message.to.starts_with('#') {
                    // Mark it as read only after answering: if the bot is killed earlier, it gets the message again.
                    client.submit(format!("read|{}|{}", message.to, message.id)).await?;
                }
            }
            // Ask for what was sent to its rooms while the bot was away. The messages arrive as replies.
            Event::Chats(chats) => {
                for chat in chats.iter().filter(|chat| chat.is_room() && chat.unread > 0) {
                    client.submit(format!("history|{}|>{}|{PAGE}", chat.name, chat.read)).await?;
                }
            }
            Event::Reply(reply) => {
                let missed: Vec<Message> = reply.messages().collect();
                for message in &missed {
                    answer(&client, &name, message).await?;
                }
                if let Some(last) = missed.last() {
                    client.submit(format!("read|{}|{}", last.to, last.id)).await?;
                    client.submit(format!("history|{}|>{}|{PAGE}", last.to, last.id)).await?;
                }
                if reply.final_line.verdict() != Verdict::Ok {
                    eprintln!("{}", reply.final_line);
                }
            }
            Event::Connected { replica, server, .. } => eprintln!("at replica {replica} ({server})"),
            Event::Disconnected { server, why } => eprintln!("lost {server}: {why}"),
            Event::Ended(end) => eprintln!("{end:?}"),
            _ => {}
        }
    }
    Ok(())
}

/// Answers a message in its own chat. In a room, the message must begin with `@` and the bot's name, or two bots would talk for ever.
async fn answer(client: &Client, name: &str, message: &Message) -> Result<(), RequestError> {
    let Message { id, from, to, text, .. } = message;
    let is_room = to.starts_with('#');
    let is_called = !is_room || text.strip_prefix('@').is_some_and(|called| called.starts_with(name));
    if from != name && !message.is_from_pager() && is_called {
        let back = if is_room { to } else { from };
        client.submit(format!("@answer-{id}|send|{back}|{from}, you said: {text}")).await?;
    }
    Ok(())
}
