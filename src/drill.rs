//! `plainsong drill NAME`: runs one fault drill on a separate cluster, and prints one verdict line on stdout.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, ValueHint};
use drill::report::as_field;
use drill::stage::Options;
use drill::{DRILLS, Drill, DrillError, Needs, enclosure, picture};
use plainsong_command::{Exit, Failure, output};

/// The longest duration of a drill, in seconds: a day.
const SECONDS_MAX: u64 = 86_400;

/// The drill and its options.
#[derive(Args, Clone, Debug)]
pub struct DrillArgs {
    /// The drill to run.
    #[arg(value_parser = names())]
    pub name: String,
    /// The minimum number of messages to send [default: 400, or 10 in drills with distant sites or paging]
    #[arg(long, value_parser = clap::value_parser!(u32).range(10..))]
    pub messages: Option<u32>,
    /// The duration of the pause or network partition in drills that have one, or of the whole `soak` drill [default: 10, or 600 for
    /// `soak`]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=SECONDS_MAX))]
    pub seconds: Option<u64>,
    /// In drills with distant sites or paging, run fewer rounds and use generous time limits
    #[arg(long)]
    pub short: bool,
    /// The random seed for drills that damage files, drop packets or kill at random moments [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Write a timeline of the drill to this SVG file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// The binary that the replicas run, such as an earlier release [default: this binary]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub program: Option<PathBuf>,
    /// Keep the replicas' data and logs, and print their location
    #[arg(long)]
    pub keep: bool,
    /// Indicates that the drill is already running in its own namespaces.
    #[arg(long, hide = true)]
    pub enclosed: bool,
}

fn names() -> PossibleValuesParser {
    let value = |drill: &Drill| PossibleValue::new(drill.name).help(drill.claim);
    PossibleValuesParser::new(DRILLS.iter().map(value))
}

/// Runs one drill on a temporary cluster. It is not a failure if this machine cannot run the drill.
pub fn run(args: &DrillArgs) -> Result<(), Failure> {
    let drill = DRILLS.iter().find(|drill| drill.name == args.name);
    let drill = drill.expect("the parser accepts only names from the table");
    let tell = |verdict, why: &str| output::print(&format!("drill|{}|{verdict}|{}\n", drill.name, as_field(why)));
    let passes = match attempt(drill, args) {
        Ok(passes) => passes,
        Err(DrillError::Skip(why)) => tell("skip", &why).map(|()| true)?,
        // If the cluster could not even be driven, the drill has not passed. The verdict must say so.
        Err(error) => tell("fail", &error.to_string()).map(|()| false)?,
    };
    if passes { Ok(()) } else { Err(Failure::new(Exit::Failed, "the drill did not pass")) }
}

fn attempt(drill: &Drill, args: &DrillArgs) -> Result<bool, DrillError> {
    if drill.needs != Needs::Nothing && !args.enclosed {
        let is_network = matches!(drill.needs, Needs::Network | Needs::NetworkIfPermitted | Needs::Sites(_));
        let refusal = if plainsong_platform::is_linux() {
            enclosure::enter(is_network)
        } else {
            DrillError::Skip("needs Linux, for namespaces of its own".to_owned())
        };
        match refusal {
            DrillError::Skip(why) if drill.needs == Needs::NetworkIfPermitted => {
                eprintln!("plainsong: cannot cut network links: {why}");
            }
            impossible => return Err(impossible),
        }
    }
    let binary = args.program.clone().map_or_else(std::env::current_exe, Ok);
    let binary = binary.map_err(DrillError::io("find the program file"))?;
    let options = Options {
        messages: args.messages.map_or(drill.messages, |messages| messages as usize),
        lasting: args.seconds.map_or(drill.lasting, Duration::from_secs),
        seed: args.seed.unwrap_or_else(|| fastrand::u64(..)),
        short: args.short,
        keep: args.keep,
        enclosed: args.enclosed,
    };
    let (report, timeline) = drill::run(drill, &binary, &options)?;
    if let Some(file) = &args.svg {
        fs::write(file, picture::svg(&report, &timeline)).map_err(DrillError::io("write the picture"))?;
    }
    output::print(&format!("{report}\n")).map_err(DrillError::io("print the verdict"))?;
    Ok(report.passes())
}
