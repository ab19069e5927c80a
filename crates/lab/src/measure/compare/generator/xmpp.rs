//! The load generator's XMPP. Acknowledgements are those of stream management (XEP-0198).

use std::sync::atomic::Ordering::Relaxed;

use anyhow::ensure;
use base64ct::{Base64, Encoding as _};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _};

use super::{Client, TEXT_BYTES};

const STREAM: &str = "<stream:stream to='localhost' version='1.0' xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'>";

impl Client {
    /// Creates an account, and brings it online.
    pub(super) async fn register(&mut self, name: &str) -> anyhow::Result<()> {
        let account = format!("<username>{name}</username><password>secret</password>");
        let login = Base64::encode_string(format!("\0{name}\0secret").as_bytes());
        for (request, last_tag) in [
            (STREAM, "/stream:features"),
            (&format!("<iq type='set' id='1'><query xmlns='jabber:iq:register'>{account}</query></iq>"), "iq"),
            (&format!("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{login}</auth>"), "success"),
            (STREAM, "/stream:features"),
            ("<iq type='set' id='2'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>", "/iq"),
            ("<presence/><enable xmlns='urn:xmpp:sm:3'/>", "enabled"),
        ] {
            self.stream.write_all(request.as_bytes()).await?;
            while self.read_tag().await? != last_tag {}
        }
        Ok(())
    }

    /// Sends batches to an account that is online, and reads its own messages, until the task is dropped.
    pub(super) async fn send_stanzas(mut self, to: String) -> anyhow::Result<()> {
        let message =
            format!("<message to='{to}@localhost' type='chat'><body>{}</body></message>", "x".repeat(TEXT_BYTES));
        let batch = message.repeat(self.window) + "<r xmlns='urn:xmpp:sm:3'/>";
        let mut received = 0;
        loop {
            // The messages that have arrived are confirmed with each batch, which spares the server a read.
            self.stream.write_all(format!("<a xmlns='urn:xmpp:sm:3' h='{received}'/>{batch}").as_bytes()).await?;
            loop {
                match self.read_tag().await? {
                    "a" => break,
                    "message" => received += 1,
                    _ => {}
                }
            }
            self.acked.fetch_add(self.window as u64, Relaxed);
        }
    }

    /// Returns the name of the next tag, with the slash of a closing one.
    async fn read_tag(&mut self) -> anyhow::Result<&str> {
        let mut bytes = Vec::new();
        ensure!(self.stream.read_until(b'>', &mut bytes).await? > 0, "the server closed a connection");
        self.line = String::from_utf8(bytes)?;
        let name = self.line.rsplit('<').next().and_then(|tag| tag.split([' ', '>']).next()).unwrap_or_default();
        ensure!(!["error", "stream:error", "failure", "failed"].contains(&name), "the server answered {}", self.line);
        Ok(name)
    }
}
