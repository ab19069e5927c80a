//! The handler for `status`, which lists the replicas as this one knows them.

use chat::{DataLine, OkLine, ReplicaLine, Role};

use super::context::{HandlerContext, HandlerResult};
use super::operations::unexpected_answer;
use crate::session::messages::{DetailStatus, ListenerStatus, SessionOp, SessionResponse};

pub async fn status(ctx: HandlerContext) -> HandlerResult {
    let status = match ctx.ask(SessionOp::Status).await? {
        SessionResponse::Status(status) => status,
        other => return Err(unexpected_answer(&other)),
    };
    for replica in &status.replicas {
        ctx.print_data(&DataLine::Replica(ReplicaLine {
            id: replica.id.into(),
            role: Role::from_token(replica.role).expect("the Replicator knows the four roles"),
            address: &replica.address,
            up: replica.up,
            applied: replica.applied,
            lag: replica.lag,
        }));
    }
    for ListenerStatus { id, kind, address } in &status.listeners {
        ctx.print_data(&DataLine::Door { replica: (*id).into(), kind, address });
    }
    for DetailStatus { id, what, value } in &status.details {
        ctx.print_data(&DataLine::Detail { replica: (*id).into(), what, value });
    }
    Ok(ctx.done(OkLine::Status {
        replica: status.this.into(),
        leader: Some(status.leader.into()).filter(|leader| *leader != 0),
        term: status.term,
        survives: status.spare.into(),
    }))
}
