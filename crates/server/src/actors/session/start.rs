//! The two ways to start a [`Session`]: for a client's own connection, and behind a gateway.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use actix::Addr;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::SessionConfig;
use tokio::io::{AsyncRead, AsyncWrite};

use super::{Peer, Session, SessionRecipients};
use crate::actors::clients::kernel::Kernel;

impl Session {
    /// Serves a connection on the current thread, which must run a [`tokio::task::LocalSet`].
    pub fn start<R, W>(
        peer: Peer,
        reader: R,
        writer: W,
        config: Arc<SessionConfig>,
        links: SessionRecipients,
    ) -> Addr<Self>
    where
        R: AsyncRead + Unpin + 'static,
        W: AsyncWrite + Kernel + Unpin + 'static,
    {
        Self::start_with(peer, reader, writer, config, links, None)
    }

    /// Serves the connection of a gateway on the current thread. Returns the session's user, which changes with each login. The gateway
    /// charges its own time to that user, so that accounts at one address do not wait for each other.
    pub(in crate::actors) fn start_for_gateway<R, W>(
        peer: Peer,
        reader: R,
        writer: W,
        config: Arc<SessionConfig>,
        links: SessionRecipients,
    ) -> Rc<Cell<User>>
    where
        R: AsyncRead + Unpin + 'static,
        W: AsyncWrite + Kernel + Unpin + 'static,
    {
        let user = Rc::new(Cell::new(User::from(peer.address)));
        Self::start_with(peer, reader, writer, config, links, Some(Rc::clone(&user)));
        user
    }
}
