//! The handler for `admin|setup`, from which clients word the steps that an admin must take on a host.

use chat::{AccountId, DataLine, ErrCode, ONLY_ADMINS, OkLine, PeopleAnswer, PeopleQuery, Refusal};

use super::context::{HandlerContext, HandlerResult};
use super::operations::unexpected_answer;
use super::people::ask;

/// Handles `admin|setup`. Paths tell something about a host, so only admins get them.
pub async fn host_setup(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    match ask(&ctx, PeopleQuery::OwnProfile(account), true).await? {
        PeopleAnswer::OwnProfile { profile, .. } if profile.is_admin => {}
        PeopleAnswer::OwnProfile { .. } => return Err(Refusal::new(ErrCode::Forbidden, ONLY_ADMINS).into()),
        other => return Err(unexpected_answer(&other)),
    }
    let setup = &ctx.config.host_setup;
    let facts = [
        ("file", Some(setup.file.as_str())),
        ("section", setup.has_oncall.then_some("oncall")),
        ("create", setup.create_command.as_deref()),
        ("apply", Some(&setup.apply_command)),
        ("backup", Some(&setup.backup_command)),
    ];
    for (what, value) in facts {
        if let Some(value) = value {
            ctx.print_data(&DataLine::Setup { what, value });
        }
    }
    Ok(ctx.done(OkLine::AdminSetup { supervisor: setup.supervisor.as_str() }))
}
