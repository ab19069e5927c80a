//! The non-interactive client. It reads request lines, and writes the replies in the same order. It acknowledges a message only after the
//! reader of the output has taken it: see [`super::receipts`].
//!
//! A `create`, `login` or `redeem` is answered before the next line is sent. If it fails, no account is logged in, as with `nc`: the client
//! library would log in to the previous one again, and the next lines would take effect under the wrong name.

use std::borrow::Cow;
use std::io;

use chat::{Request, requests};
use plainsong_client::{Client, End, Event, Events, RequestError, Verdict};
use plainsong_command::escape::escape_for_terminal;
use plainsong_command::output::print_stderr;
use plainsong_command::{Exit, Failure};
use plainsong_platform::pipe::Backlog;
use plainsong_server::config::LINE_BYTES_MAX;
use plainsong_server::text::to_utf8;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;

use super::raw::{raw_lines, status_line};
use super::receipts::{Reader, Receipts};

/// How many bytes of an input line are kept: more than any replica accepts.
const INPUT_LINE_BYTES_MAX: u64 = LINE_BYTES_MAX as u64 + 1;

/// The size of one batch of output. No message is acknowledged before its whole batch is in the pipe, so that must hold several.
const OUTPUT_BYTES: usize = 16 << 10;

/// The number of replies received so far.
#[derive(Clone, Copy, Default)]
struct ReplyCount {
    count: u64,
    /// Whether the last reply was `ok`.
    is_ok: bool,
}

/// Where the client's lines go.
pub(super) struct Output<'a, W> {
    pub writer: W,
    /// Asks how much of it is unread.
    pub backlog: &'a dyn Fn() -> Backlog,
    /// Whether it is a terminal.
    pub is_read_by_person: bool,
}

/// Runs the client until the input has ended and everything is answered, or until a `quit`. `first` is a request to send before the input.
pub(super) async fn run(
    client: Client,
    mut events: Events,
    first: Option<String>,
    input: impl AsyncBufRead + Unpin,
    output: Output<'_, impl AsyncWrite + Unpin>,
) -> Result<(), Failure> {
    let (sender, replies) = watch::channel(ReplyCount::default());
    let (total_sender, total) = watch::channel(None);
    let receipts = Receipts::new(events.acknowledger(), output.backlog);
    let feeding = async {
        let mut feeder = Feeder { client: &client, receipts: &receipts, replies, asked: 0 };
        let fed = feeder.feed(first, input).await;
        total_sender.send_replace(Some(feeder.asked));
        client.close().await;
        fed
    };
    let printing = async {
        let printed = tokio::select! {
            printed = print(&mut events, &sender, total, &receipts, output) => printed,
            never = receipts.watch() => match never {},
        };
        receipts.acknowledge_taken();
        printed
    };
    tokio::pin!(feeding, printing);
    tokio::select! {
        printed = &mut printing => printed,
        fed = &mut feeding => {
            printing.await?;
            Ok(fed?)
        }
    }
}

/// Sends the lines of the input.
struct Feeder<'a> {
    client: &'a Client,
    receipts: &'a Receipts<'a>,
    replies: watch::Receiver<ReplyCount>,
    /// The number of requests sent.
    asked: u64,
}

impl Feeder<'_> {
    async fn feed(&mut self, first: Option<String>, mut input: impl AsyncBufRead + Unpin) -> io::Result<()> {
        if let Some(first) = first
            && !self.submit(first.as_bytes()).await
        {
            return Ok(());
        }
        let mut line = Vec::new();
        // Editors on Windows begin a file with a byte order mark.
        let mut is_first = true;
        while read_line(&mut input, &mut line).await? {
            let unmarked = std::mem::take(&mut is_first).then(|| to_utf8(&line).ok()).flatten();
            if !self.submit(unmarked.as_deref().unwrap_or(&line)).await {
                break;
            }
        }
        Ok(())
    }

    /// Sends a request, and waits for its reply if it is a `create` or a `login`. Returns whether the next one may be sent.
    async fn submit(&mut self, request: &[u8]) -> bool {
        if self.receipts.acknowledge_taken() == Reader::Reads && must_follow_acknowledgements(request) {
            self.receipts.await_reader().await;
        }
        match self.client.submit(request).await {
            Ok(()) => self.asked += 1,
            // The client has ended, and its events say why.
            Err(RequestError::Ended) => return false,
            Err(_) => return true,
        }
        if !requests::is_login_attempt(request) {
            return true;
        }
        let reply = self.replies.wait_for(|replies| replies.count == self.asked).await;
        let Ok(is_in) = reply.map(|replies| replies.is_ok) else { return false };
        let may_go_on = is_in || log_out(self.client).await;
        if !may_go_on {
            print_stderr("the lines after the failed login were not sent");
        }
        may_go_on
    }
}

/// Returns whether a request ends the login, after which nothing can be acknowledged, or would fetch the printed messages again.
fn must_follow_acknowledgements(request: &[u8]) -> bool {
    let parsed = requests::parse(String::from_utf8_lossy(request).trim_end_matches('\r'), true).request;
    requests::is_login_attempt(request)
        || matches!(parsed, Ok(Request::Logout | Request::Quit | Request::Deliver { .. }))
}

/// Logs out of the account that was logged in before. Returns whether no account is logged in.
async fn log_out(client: &Client) -> bool {
    let reply = client.request("logout").await;
    reply.is_ok_and(|reply| !matches!(reply.final_line.verdict(), Verdict::Retry(_)))
}

/// Reads one line, without its LF. Returns `false` at the end of the input. A line that is too long is truncated, and the replica then
/// refuses it.
async fn read_line(input: &mut (impl AsyncBufRead + Unpin), line: &mut Vec<u8>) -> io::Result<bool> {
    line.clear();
    let read = (&mut *input).take(INPUT_LINE_BYTES_MAX).read_until(b'\n', line).await?;
    if line.pop_if(|last| *last == b'\n').is_none() && read as u64 == INPUT_LINE_BYTES_MAX {
        let mut rest = vec![0];
        while rest.last().is_some_and(|last| *last != b'\n') {
            rest.clear();
            (&mut *input).take(INPUT_LINE_BYTES_MAX).read_until(b'\n', &mut rest).await?;
        }
    }
    Ok(read > 0)
}

/// Returns when all `total` requests have their reply, and only messages for a reader that has stopped keep the client from closing.
async fn until_abandoned(total: &mut watch::Receiver<Option<u64>>, answered: u64, receipts: &Receipts<'_>) {
    let is_answered = total.wait_for(|total| total.is_some_and(|total| total <= answered)).await.is_ok();
    if !is_answered || receipts.await_reader().await == Reader::HasAll {
        std::future::pending::<()>().await;
    }
}

/// `total` gets the number of requests when the input has ended.
async fn print(
    events: &mut Events,
    replies: &watch::Sender<ReplyCount>,
    mut total: watch::Receiver<Option<u64>>,
    receipts: &Receipts<'_>,
    Output { mut writer, is_read_by_person, .. }: Output<'_, impl AsyncWrite + Unpin>,
) -> Result<(), Failure> {
    let mut gave_up = false;
    let mut is_refused = false;
    let mut messages = 0;
    loop {
        let answered = replies.borrow().count;
        let mut waiting = tokio::select! {
            biased;
            event = events.next_unacknowledged() => event,
            () = until_abandoned(&mut total, answered, receipts) => None,
        };
        if waiting.is_none() {
            break;
        }
        let mut text = String::new();
        while let Some(event) = waiting {
            // After a `LoginKept`, `feed` logs out.
            if let Some(status_line) = status_line(&event).filter(|_| !matches!(event, Event::LoginKept(_))) {
                print_stderr(&status_line);
            }
            if let Event::Reply(reply) = &event {
                let verdict = reply.final_line.verdict();
                is_refused |= matches!(verdict, Verdict::Err(_));
                gave_up |= matches!(verdict, Verdict::Retry(_));
                let is_ok = verdict == Verdict::Ok;
                replies.send_modify(|replies| *replies = ReplyCount { count: replies.count + 1, is_ok });
            }
            gave_up |= matches!(event, Event::Ended(End::GaveUp));
            for line in raw_lines(&event) {
                text.push_str(&if is_read_by_person {
                    escape_for_terminal(&line)
                } else {
                    Cow::Borrowed(line.as_str())
                });
                text.push('\n');
            }
            if let Event::Message(message) = &event {
                messages += 1;
                if !message.to.starts_with('#') {
                    receipts.expect(messages, text.len());
                }
            }
            waiting = if text.len() < OUTPUT_BYTES { events.try_next() } else { None };
        }
        writer.write_all(text.as_bytes()).await?;
        writer.flush().await?;
        receipts.on_written(text.len());
    }
    match (is_refused, gave_up) {
        // With exit code 75, a script would repeat a request that can never succeed.
        (true, _) => {
            let next = "its `err` line says why; correct it before you send it again";
            Err(Failure::new(Exit::Failed, format!("a request was refused: {next}")))
        }
        (false, true) => {
            let next = "each `retry` line says whether its request may have taken effect; try again later";
            Err(Failure::new(Exit::Temporary, format!("gave up waiting: {next}")))
        }
        (false, false) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::BufReader;
    use tokio::net::TcpListener;

    use super::*;
    use plainsong_client::ClientOptions;

    /// Starts a mock replica that sends a greeting, and gives the same answer to every request.
    async fn replica_that_says(answer: &'static str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("a client");
            let (from, mut to) = stream.split();
            to.write_all(b"hello|1|1|test|c0ffee\n").await.expect("the client is there");
            let mut lines = BufReader::new(from).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                let answer = match line.as_str() {
                    "ack|0" => "ok|ack|0",
                    _ if line.len() > LINE_BYTES_MAX as usize => "err|TOO_LONG|shorten it",
                    _ => answer,
                };
                to.write_all(format!("{answer}\n").as_bytes()).await.expect("the client is there");
            }
        });
        address
    }

    /// Starts a mock replica that has one account, alice, without a password.
    async fn replica_of_alice() -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("a client");
            let (from, mut to) = stream.split();
            to.write_all(b"hello|1|1|test|c0ffee\n").await.expect("the client is there");
            let mut lines = BufReader::new(from).lines();
            let mut is_in = false;
            while let Ok(Some(line)) = lines.next_line().await {
                let was_in = is_in;
                is_in = line == "login|alice" || is_in && !line.starts_with("login|") && line != "logout";
                let answer = match line.as_str() {
                    "ack|0" => "ok|ack|0",
                    "login|alice" => "ok|login|alice|0",
                    _ if line.starts_with("login|") => "err|WRONG_PASSWORD|no",
                    _ if !was_in => "err|NOT_LOGGED_IN|log in",
                    "logout" => "ok|logout|alice",
                    "chats|1000" => "ok|chats|0",
                    _ => "ok|ping|done as alice",
                };
                to.write_all(format!("{answer}\n").as_bytes()).await.expect("the client is there");
            }
        });
        address
    }

    async fn converse(answer: &'static str, input: &[u8]) -> (String, Result<(), Failure>) {
        converse_with(replica_that_says(answer).await, None, input).await
    }

    async fn converse_with(replica: String, first: Option<&str>, input: &[u8]) -> (String, Result<(), Failure>) {
        let mut options = ClientOptions::new(vec![replica]);
        options.give_up = Duration::from_millis(20);
        let (client, events) = Client::connect(options).await.expect("a replica");
        let (writer, mut read) = tokio::io::duplex(1 << 20);
        let output =
            Output { writer, backlog: &|| Backlog { unread_max: 0, is_closed: false }, is_read_by_person: false };
        let ended = run(client, events, first.map(str::to_owned), BufReader::new(input), output).await;
        let mut printed = String::new();
        read.read_to_string(&mut printed).await.expect("UTF-8");
        (printed, ended)
    }

    #[tokio::test]
    async fn a_final_retry_is_a_temporary_failure() {
        let (printed, ended) = converse("retry|NO_LEADER|wait", b"list|\n").await;
        assert_eq!(printed, "retry|NO_LEADER|wait\n");
        assert!(ended.is_err_and(|failure| failure.exit() == Exit::Temporary));
    }

    #[tokio::test]
    async fn lines_after_a_failed_login_do_not_run_as_the_previous_account() {
        let input = "\u{feff}join|#a\nlogin|bob|wrong\njoin|#b\nlogin|alice\njoin|#c\n";
        let (printed, ended) = converse_with(replica_of_alice().await, Some("login|alice"), input.as_bytes()).await;
        let lines: Vec<&str> = printed.lines().collect();
        let login = "ok|login|alice|0";
        let done = "ok|ping|done as alice";
        assert_eq!(lines, [login, done, "err|WRONG_PASSWORD|no", "err|NOT_LOGGED_IN|log in", login, done]);
        assert!(ended.is_err_and(|failure| failure.exit() == Exit::Failed));
    }

    #[tokio::test]
    async fn lines_after_an_unanswered_login_are_not_sent() {
        let replica = replica_that_says("retry|NO_LEADER|wait").await;
        let (printed, ended) = converse_with(replica, Some("login|alice"), b"join|#a\njoin|#b\n").await;
        assert_eq!(printed, "retry|NO_LEADER|wait\n");
        assert!(ended.is_err_and(|failure| failure.exit() == Exit::Temporary));
    }

    #[tokio::test]
    async fn an_overlong_line_is_refused_in_order() {
        let mut input = b"ping|a\n".to_vec();
        input.extend(std::iter::repeat_n(b'x', 3 * LINE_BYTES_MAX as usize));
        input.extend(b"\nping|b");
        let (printed, ended) = converse("ok|ping|x", &input).await;
        let lines: Vec<&str> = printed.lines().collect();
        let [_, refused, _] = &lines[..] else { panic!("three replies, not {lines:?}") };
        assert!(refused.starts_with("err|TOO_LONG|"), "{refused}");
        assert!(ended.is_err_and(|failure| failure.exit() == Exit::Failed));
    }
}
