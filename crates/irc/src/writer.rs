//! Writes lines to an IRC client: with the tags that it has enabled, in batches, and with the label of its command.
//!
//! No line has more than 512 bytes after its tags. No word of a client or of the cluster can end a line, or become two parameters.
//! The writer does not wait: its caller waits for room in the output after every few lines.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::rc::Rc;

use chat::Millis;

use crate::caps::Caps;
use crate::exchange::IrcExchange;
use crate::line::BODY_BYTES_MAX;
use crate::text::cut;

/// The user name in every account's `nick!user@host`. `HOST` is its host.
pub(crate) const USER: &str = "u";
pub(crate) const HOST: &str = "plainsong";
/// The `!user@host` part that follows a nickname in the source of a line.
pub(crate) const USER_AT_HOST: &str = "!u@plainsong";
/// The maximum length of a parameter, so that a refusal that repeats a client's word has room for the reason.
const WORD_BYTES_MAX: usize = 200;
/// The maximum length of a label; a longer one is ignored. The specification allows 64 bytes.
const LABEL_BYTES_MAX: usize = 512;
/// The maximum bytes of a labelled answer that are held back. No push comes between the lines of a shorter answer.
const HELD_BYTES_MAX: usize = 2 * 1024;

/// The author of a line.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Author<'a> {
    /// The name of the account. An empty name or `@operator` stands for the server.
    pub(crate) name: &'a str,
    pub(crate) time: Option<Millis>,
    /// Additional tags, which only clients with `message-tags` get.
    pub(crate) tags: &'a [(&'a str, &'a str)],
}

impl<'a> Author<'a> {
    pub(crate) fn at(name: &'a str, time: Millis) -> Self {
        Self { name, time: Some(time), tags: &[] }
    }
}

/// The response to a command that has an IRCv3 `label` tag. Where the label goes depends on the number of lines in the
/// response, so its beginning is held back.
#[derive(Debug)]
pub(crate) struct Labelled {
    label: String,
    state: AnswerState,
}

#[derive(Debug)]
enum AnswerState {
    /// Nothing is written yet. `parts` counts lines and batches, without the lines inside these.
    Held { lines: String, parts: usize },
    /// The lines go into this batch, which has the label.
    InBatch(String),
    /// The lines are written as they are. `needs_ack`: none of them has the label.
    Plain { needs_ack: bool },
}

#[derive(Debug)]
pub(crate) struct IrcWriter {
    exchange: Rc<RefCell<IrcExchange>>,
    pub(crate) server: String,
    /// The client's nickname, or `*` until it has one.
    pub(crate) nick: String,
    pub(crate) caps: Caps,
    /// The labelled answer in progress, if any. All lines belong to it while it is set.
    pub(crate) answer: Option<Labelled>,
    /// The open batch, and the number of all batches so far.
    batch: Option<u64>,
    batches: u64,
    /// The line that was formatted last.
    line: String,
}

impl IrcWriter {
    pub(crate) fn new(exchange: Rc<RefCell<IrcExchange>>) -> Self {
        Self {
            exchange,
            server: String::new(),
            nick: "*".to_owned(),
            caps: Caps::default(),
            answer: None,
            batch: None,
            batches: 0,
            line: String::new(),
        }
    }

    /// Writes one IRC line from `author`. `words` are the command and its parameters, and `text` is the trailing
    /// parameter, which may contain spaces.
    pub(crate) fn line(&mut self, author: Author<'_>, words: &[&str], text: Option<&str>) {
        self.format(author, words, text);
        self.write_line(self.batch.is_none());
    }

    /// Returns the line that was written last, with its CR LF and without a label.
    pub(crate) fn last_line(&self) -> &str {
        &self.line
    }

    fn format(&mut self, author: Author<'_>, words: &[&str], text: Option<&str>) {
        let out = &mut self.line;
        out.clear();
        let is_account = !author.name.is_empty() && !author.name.starts_with('@');
        if let Some(batch) = self.batch {
            write!(out, "@batch={batch}").expect("a string grows");
        }
        if let Some(time) = author.time.filter(|_| self.caps.has(Caps::TIME)) {
            begin_tag(out, "time");
            write!(out, "{time}").expect("a string grows");
        }
        if is_account && self.caps.has(Caps::ACCOUNT) {
            put_tag(out, "account", author.name);
        }
        if self.caps.has(Caps::TAGS) {
            for (name, value) in author.tags {
                put_tag(out, name, value);
            }
        }
        if !out.is_empty() {
            out.push(' ');
        }
        let body = out.len();
        if !is_account {
            out.extend([":", &self.server]);
        } else if author.name.contains(['!', '@']) {
            // Early accounts may have these characters. A client would take the part before them for the name.
            out.extend([":", &author.name.replace(['!', '@'], "?"), "!", USER, "@", HOST]);
        } else {
            out.extend([":", author.name, "!", USER, "@", HOST]);
        }
        for word in words {
            // The messages of `@pager` come from the server, so its chat has the server's name.
            let word = if *word == chat::PAGER { self.server.as_str() } else { word };
            let is_word = !word.is_empty() && !word.starts_with(':') && word.bytes().all(|byte| byte > b' ');
            out.extend([" ", if is_word { cut(word, WORD_BYTES_MAX) } else { "*" }]);
        }
        if let Some(text) = text {
            out.extend([" :", cut(text, BODY_BYTES_MAX)]);
        }
        out.truncate(out.floor_char_boundary(body + BODY_BYTES_MAX));
        out.push_str("\r\n");
    }

    /// Writes the formatted line. `is_part` says that it counts as a part of a labelled answer: it is not inside a batch, and ends none.
    fn write_line(&mut self, is_part: bool) {
        match self.answer.as_mut().map(|answer| &mut answer.state) {
            None | Some(AnswerState::Plain { .. }) => self.exchange.borrow_mut().write(self.line.as_bytes()),
            Some(AnswerState::InBatch(batch)) => write_in_batch(&mut self.exchange.borrow_mut(), &self.line, batch),
            Some(AnswerState::Held { lines, parts }) => {
                lines.push_str(&self.line);
                *parts += usize::from(is_part);
                if lines.len() > HELD_BYTES_MAX {
                    self.release_answer();
                }
            }
        }
    }

    /// Writes a line without a source. Several clients do not understand `AUTHENTICATE` with one.
    pub(crate) fn line_without_source(&mut self, line: &str) {
        self.line = format!("{line}\r\n");
        self.write_line(true);
    }

    /// Returns how many bytes are left for the text of a line with this author and these parameters.
    pub(crate) fn room(&self, author: &str, words: &[&str]) -> usize {
        let source = (author.len() + "!@".len() + USER.len() + HOST.len()).max(self.server.len());
        BODY_BYTES_MAX
            - ":".len()
            - source
            - words.iter().map(|word| " ".len() + word.len()).sum::<usize>()
            - " :".len()
    }

    /// Writes a line from the server. NUL is removed from the text, which may repeat what the client has sent.
    pub(crate) fn server_line(&mut self, words: &[&str], text: Option<&str>) {
        self.line(Author::default(), words, text.map(|text| text.replace('\0', "")).as_deref());
    }

    /// Writes a line from the server, with the client's nickname as the first parameter.
    pub(crate) fn addressed(&mut self, command: &str, words: &[&str], text: Option<&str>) {
        let nick = self.nick.clone();
        self.server_line(&[&[command, &nick], words].concat(), text);
    }

    /// Writes a numeric reply, with the client's nickname as the first parameter and `text` as the last.
    pub(crate) fn numeric(&mut self, number: &str, words: &[&str], text: &str) {
        self.addressed(number, words, Some(text));
    }

    /// Writes a `FAIL` standard reply. `words` are the command, the code, and what it concerns.
    pub(crate) fn fail(&mut self, words: &[&str], text: &str) {
        self.server_line(&[&["FAIL"], words].concat(), Some(text));
    }

    /// Opens an IRCv3 batch for the following lines, if the client supports batches. `kind` is the batch's type and
    /// parameters.
    pub(crate) fn open_batch(&mut self, kind: &[&str]) {
        if self.caps.has(Caps::BATCH) {
            self.batches += 1;
            self.server_line(&[&["BATCH", &format!("+{}", self.batches)], kind].concat(), None);
            self.batch = Some(self.batches);
        }
    }

    pub(crate) fn close_batch(&mut self) {
        if let Some(batch) = self.batch.take() {
            self.format(Author::default(), &["BATCH", &format!("-{batch}")], None);
            self.write_line(false);
        }
    }

    /// Begins the answer to a command. If the command has a `label`, the following lines form its labelled response.
    pub(crate) fn begin_answer(&mut self, label: Option<&str>) {
        let held = || AnswerState::Held { lines: String::new(), parts: 0 };
        let label = label.filter(|label| label.len() <= LABEL_BYTES_MAX);
        self.answer = label.map(|label| Labelled { label: label.to_owned(), state: held() });
    }

    /// Writes the held lines of the answer. The label goes on their only part, on a batch of all parts, or on an `ACK` after them.
    ///
    /// An answer that is not complete yet can have a single part only if that is a batch, which is all of the answer to `CHATHISTORY`.
    fn release_answer(&mut self) {
        let Some(Labelled { label, state }) = &mut self.answer else { return };
        let AnswerState::Held { lines, parts } = state else { return };
        let exchange = &mut *self.exchange.borrow_mut();
        let mut lines = lines.split_inclusive('\n');
        let has_labels = self.caps.has(Caps::LABELS);
        if has_labels && *parts > 1 && self.caps.has(Caps::BATCH) {
            self.batches += 1;
            let batch = self.batches.to_string();
            write_with_tag(exchange, &format!(":{} BATCH +{batch} labeled-response\r\n", self.server), "label", label);
            for line in lines {
                write_in_batch(exchange, line, &batch);
            }
            *state = AnswerState::InBatch(batch);
            return;
        }
        if has_labels && *parts == 1 {
            write_with_tag(exchange, lines.next().unwrap_or_default(), "label", label);
        }
        for line in lines {
            exchange.write(line.as_bytes());
        }
        *state = AnswerState::Plain { needs_ack: has_labels && *parts != 1 };
    }

    pub(crate) fn end_answer(&mut self) {
        self.release_answer();
        let Some(Labelled { label, state }) = self.answer.take() else { return };
        let exchange = &mut *self.exchange.borrow_mut();
        let server = &self.server;
        match state {
            AnswerState::InBatch(batch) => exchange.write(format!(":{server} BATCH -{batch}\r\n").as_bytes()),
            AnswerState::Plain { needs_ack: true } => {
                write_with_tag(exchange, &format!(":{server} ACK\r\n"), "label", &label)
            }
            AnswerState::Plain { .. } | AnswerState::Held { .. } => {}
        }
    }
}

/// Adds the name of a tag to the tags at the beginning of a line.
fn begin_tag(tags: &mut String, name: &str) {
    tags.extend([if tags.is_empty() { "@" } else { ";" }, name, "="]);
}

fn put_tag(tags: &mut String, name: &str, value: &str) {
    begin_tag(tags, name);
    for char in value.chars() {
        match char {
            ';' => tags.push_str(r"\:"),
            ' ' => tags.push_str(r"\s"),
            '\\' => tags.push_str(r"\\"),
            '\r' => tags.push_str(r"\r"),
            '\n' => tags.push_str(r"\n"),
            '\0' => {}
            _ => tags.push(char),
        }
    }
}

/// Writes a finished line with one more tag.
fn write_with_tag(exchange: &mut IrcExchange, line: &str, name: &str, value: &str) {
    let mut tagged = String::with_capacity(line.len() + name.len() + value.len() + "@= ".len());
    put_tag(&mut tagged, name, value);
    tagged.extend(line.strip_prefix('@').map_or([" ", line], |rest| [";", rest]));
    exchange.write(tagged.as_bytes());
}

/// Writes a finished line into a batch, unless it is in an inner one.
fn write_in_batch(exchange: &mut IrcExchange, line: &str, batch: &str) {
    if line.starts_with("@batch=") {
        exchange.write(line.as_bytes())
    } else {
        write_with_tag(exchange, line, "batch", batch)
    }
}
