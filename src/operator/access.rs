//! Tells the operator what becomes of the invitations and keys that a suspended or closed account knows.

use chat::{Access, AccessState, Name};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::operator::client::ask_any;
use plainsong_command::{Failure, block_on, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

/// Runs `lock_out`, and then prints the report. That is fetched first, because a closed account is forgotten.
pub(super) fn reporting<T>(
    operator: &OperatorArgs,
    config: &Config,
    name: &Name,
    lock_out: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let request = OperatorRequest::Access(name.clone());
    let answered = block_on(ask_any(&operator.contacts(config), &operator.access(config)?, &request))?;
    let result = lock_out()?;
    match answered.ok().and_then(|answered| answered.answer.reply) {
        Some(OperatorReply::Access(access)) => {
            for line in access.iter().map(|access| describe(name, access)) {
                output::print_stderr(&output::column(&line));
            }
        }
        _ => output::print_stderr(&format!(
            "warning: cannot tell which invitations and keys {name} knows; an admin should look through the valid invitations"
        )),
    }
    Ok(result)
}

fn describe(leaver: &Name, Access { kind, id, state, name, rooms }: &Access) -> String {
    let rooms = if rooms.is_empty() { String::new() } else { format!(" for {}", rooms.join(", ")) };
    match state {
        AccessState::Revoked => format!("revoked invitation {id} of {name}{rooms}"),
        AccessState::Unknown => format!(
            "warning: {leaver} may have used invitation {id} of {name}{rooms}, which is still valid; an admin can revoke it"
        ),
        AccessState::Stopped => format!("stopped the {kind} key {id} of {name}{rooms}"),
        AccessState::Works => {
            format!(
                "the {kind} key {id} of {name}{rooms} keeps working; have it replaced if {leaver} may still have it"
            )
        }
    }
}
