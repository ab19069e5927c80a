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
    /// The command that starts the replica `{id}`. It is empty if a container or the demo does that.
    pub start_command: String,
    /// The command that sets aside what the replica `{id}` has from before a recovery.
    pub refill_command: String,
    /// The command that makes a new cluster of the replica `{id}`, without the replicas `{lost}`.
    pub recover_command: String,
    /// Whether those two are `plainsong apply`, which is run where the config is kept, and stops and starts replicas by itself.
    pub uses_apply: bool,
}

impl HostSetup {
    /// Returns the command that starts a replica, if there is one.
    pub fn start(&self, id: u16) -> Option<String> {
        (!self.start_command.is_empty()).then(|| self.start_command.replace("{id}", &id.to_string()))
    }

    /// Returns the command that lets a replica of a succeeded cluster join the successor.
    pub fn refill(&self, id: u16) -> String {
        self.refill_command.replace("{id}", &id.to_string())
    }

    /// Returns the command that makes a new cluster of the replica `id`, without the `lost` ones.
    pub fn recover(&self, id: u16, lost: &[u16]) -> String {
        let lost = Vec::from_iter(lost.iter().map(u16::to_string)).join(",");
        self.recover_command.replace("{id}", &id.to_string()).replace("{lost}", &lost)
    }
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
