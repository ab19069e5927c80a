//! The handler for `admin|setup`, from which clients word the steps that an admin must take on a host.

use chat::{AccountId, DataLine, ErrCode, ONLY_ADMINS, OkLine, Refusal, reads};

use super::context::{HandlerContext, HandlerResult};

/// Handles `admin|setup`. Paths tell something about a host, so only admins get them.
pub async fn host_setup(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    if !ctx.read(reads::ReadProfile { account }).await?.0.is_admin {
        return Err(Refusal::new(ErrCode::Forbidden, ONLY_ADMINS).into());
    }
    let setup = &ctx.config.host_setup;
    let facts = [
        ("file", Some(setup.file.as_str())),
        ("section", setup.has_oncall.then_some("oncall")),
        ("create", setup.create_command.as_deref()),
        ("apply", Some(&setup.apply_command)),
        ("backup", Some(&setup.backup_command)),
        ("start", Some(&setup.start_command)),
        ("refill", Some(&setup.refill_command)),
        ("recover", Some(&setup.recover_command)),
        ("tool", setup.uses_apply.then_some("apply")),
    ];
    for (what, value) in facts {
        if let Some(value) = value {
            ctx.print_data(&DataLine::Setup { what, value });
        }
    }
    Ok(ctx.done(OkLine::AdminSetup { supervisor: setup.supervisor.as_str() }))
}
