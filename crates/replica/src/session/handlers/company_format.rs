//! Enables the log format of the company login. From then on, newcomers get no password.

use chat::{
    Command, CompanyAction, CompanyEntry, CompanyIdentity, ErrCode, Name, Refusal, Reply, RetryCode, SignIn,
    TicketHash, reads,
};

use super::context::HandlerContext;

/// Enables the log format by an entry without effect, so that no code is spent on that. Fails with `UPGRADING` until it is enabled.
pub(super) async fn enable(ctx: &HandlerContext) -> Result<(), Reply<'static>> {
    if !ctx.read(reads::CanLink {}).await? {
        let nothing = TicketHash([0; 32]);
        let action = CompanyAction::Login(SignIn { identity: CompanyIdentity(nothing), pass: nothing });
        ctx.write(Command::Company(Box::new(CompanyEntry { name: Name::from_stored("nobody"), action, label: None })))
            .await?;
    }
    Ok(())
}

/// Refuses to give a newcomer a password, if they can sign in through the provider.
pub(super) async fn refuse_password(ctx: &HandlerContext) -> Result<(), Reply<'static>> {
    if ctx.config.company_login.redirect_uris.is_empty() {
        return Ok(());
    }
    match enable(ctx).await {
        Ok(()) => {
            Err(Refusal::new(ErrCode::Forbidden, "this link works only with the company login; open it in a browser")
                .into())
        }
        Err(Reply::Retry { code, .. }) if code == RetryCode::Upgrading.into() => Ok(()),
        Err(reply) => Err(reply),
    }
}
