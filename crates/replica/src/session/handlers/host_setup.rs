//! The handler for `admin|setup`, from which clients word the steps that an admin must take on a host.

use chat::{AccountId, DataLine, ErrCode, ONLY_ADMINS, OkLine, PeopleAnswer, PeopleQuery, Refusal};

use super::context::{HandlerContext, HandlerResult};
use super::operations::unexpected_answer;
use super::people::ask;

/// How the operator runs this replica. The commands are complete, with the program's path and its options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostSetup {
    pub supervisor: Supervisor,
    /// The path of the config file, which may have to be created first.
    pub file: String,
    /// Whether that file has the section `oncall`. A second one would make it invalid.
    pub has_oncall: bool,
    /// The command that creates the file, if the replica runs with the built-in config.
    pub create_command: Option<String>,
    /// The command that makes a changed file take effect.
    pub apply_command: String,
    /// The command that takes backups.
    pub backup_command: String,
}

/// What has started a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Supervisor {
    /// `plainsong cluster`.
    Cluster,
    /// The service of the Debian package.
    Service,
    /// A container engine.
    Container,
    /// A person, or a program that the replica does not know.
    #[default]
    Other,
}

impl Supervisor {
    fn as_str(self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Service => "service",
            Self::Container => "container",
            Self::Other => "other",
        }
    }
}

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
