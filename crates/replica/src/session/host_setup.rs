//! What a replica knows about the way in which it was started.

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
    /// `plainsong demo`, whose config cannot be changed.
    Demo,
    /// The service of the Debian package.
    Service,
    /// A container engine.
    Container,
    /// A person, or a program that the replica does not know.
    #[default]
    Other,
}

impl Supervisor {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Demo => "demo",
            Self::Service => "service",
            Self::Container => "container",
            Self::Other => "other",
        }
    }
}
