//! Accounts for the memory of HTTP bodies that are being received. [`BodyBudget`] decides which one is cut off when it is used up.

use std::cell::RefCell;

use chat::RetryCode;
use plainsong_replica::replica::fair_use::user::User;
use tokio::sync::oneshot;

use crate::http::bodies::{BodyBudget, BodyId};
use crate::http::posts::reply::RefusedPost;

/// The memory budget that all HTTP bodies at a web port share.
pub(super) type SharedBodies = RefCell<BodyBudget<oneshot::Sender<()>>>;

/// One body's share of the memory budget. It is released when this is dropped.
pub(super) struct BodyMemory<'b> {
    bodies: &'b SharedBodies,
    id: BodyId,
}

impl BodyMemory<'_> {
    /// Runs `work` with a share of the memory budget for HTTP bodies. Fails with `BUSY` if the share is revoked to make
    /// room for other bodies before `work` ends.
    pub(super) async fn lend<T>(
        bodies: &SharedBodies,
        user: User,
        work: impl AsyncFnOnce(&BodyMemory<'_>) -> Result<T, RefusedPost>,
    ) -> Result<T, RefusedPost> {
        let (holder, cut_off) = oneshot::channel();
        let memory = BodyMemory { bodies, id: bodies.borrow_mut().begin(user, holder) };
        tokio::select! {
            biased;
            _ = cut_off => Err(too_many()),
            done = work(&memory) => done,
        }
    }

    pub(super) fn take(&self, bytes: usize) -> Result<(), RefusedPost> {
        if self.bodies.borrow_mut().take(self.id, bytes) { Ok(()) } else { Err(too_many()) }
    }
}

impl Drop for BodyMemory<'_> {
    fn drop(&mut self) {
        self.bodies.borrow_mut().end(self.id);
    }
}

fn too_many() -> RefusedPost {
    let text = "this replica is receiving too many files and long texts; nothing was done, send fewer at a time";
    RefusedPost::retry(RetryCode::Busy, text)
}
