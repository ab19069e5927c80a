//! The options that several commands have, and the config that they select.

use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::Duration;

use clap::{Args, ValueHint};
use plainsong_server::config::{Config, ConfigError, is_built_in, resolve};

use crate::{access, output};

/// The `--data` option, which is shared by the subcommands that use the replicas' data directories.
#[derive(Debug, Default, Args)]
pub struct DataArg {
    /// The directory that contains the replicas' data directories [default: `data_dir` in the config]
    #[arg(long = "data", value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub dir: Option<PathBuf>,
}

/// Parses a positive number of seconds, which may have a fraction.
pub fn seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().ok().filter(|seconds: &f64| *seconds > 0.0);
    seconds
        .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
        .ok_or_else(|| "expected a number of seconds greater than 0".to_owned())
}

/// Loads the config for a command that uses the replicas' data directories. Prints a note if it is the built-in config.
pub fn load(file: &Path, data: &DataArg) -> Result<Config, ConfigError> {
    let config = read_config(file, data)?;
    note_default_config(file, &config);
    access::known_addresses::load_from_replicas(&config);
    Ok(config)
}

/// Says once if the built-in config is in use.
pub fn note_default_config(file: &Path, config: &Config) {
    static TELL: Once = Once::new();
    if is_built_in(file) {
        let data = config.data_dir.display();
        TELL.call_once(|| {
            output::print_stderr(&format!("no config.yaml here: using the built-in config, with data in {data}"))
        });
    }
}

/// Loads the config, with `--data` in place of its `data_dir`.
pub fn read_config(file: &Path, data: &DataArg) -> Result<Config, ConfigError> {
    let mut config = Config::load(file)?;
    if let Some(dir) = &data.dir {
        // Shells expand the `~` in `--data ~/x`, but not the one in `--data=~/x`.
        config.data_dir = resolve(Path::new(""), dir).unwrap_or_else(|_| dir.clone());
    }
    Ok(config)
}
