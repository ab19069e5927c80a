//! `plainsong account`: an operator lists all accounts, creates one, sets another password, makes one an admin, suspends one, or closes it.
//!
//! The cluster's secret proves to any member that this is an operator, as for `plainsong remove`.
//!
//! Promises
//! - A change takes effect once, however many members are asked, because all requests carry the same idempotency key.
//! - Only the hash of a password leaves this process. A password is never an argument, because every user of the
//!   machine can read arguments.
//! - With `--to`, the password is on the disk before the account has it. So no account has a password that nobody knows.

pub(super) mod generated;
mod list;
mod start;

use std::fs;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use chat::{AccountChange, Name, Password, PasswordHash};
use clap::{Args, ValueEnum, ValueHint};
use plainsong_command::access::first_line;
use plainsong_command::operator::OperatorArgs;
use plainsong_command::operator::client::ask_any;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_deploy::first_admin;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_server::config::Config;
use plainsong_server::hash_password;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use super::{access, deletion, erasure, operate};

pub(crate) const HELP: &str = "\
This command needs the cluster's secret, so run it as the user that runs the replicas. Any member of the cluster can carry out the \
change. `plainsong account ACTION --help` describes one action.

Examples:
  plainsong account first-admin           (prints a link for a browser)
  plainsong account create bob            (prompts for the password)
  plainsong account create ann --admin    (ann can then invite others)
  plainsong account admin bob             (--remove takes the role away)
  plainsong account create cron --generate --to ~/.plainsong --join '#ops'
  plainsong account create alerts --ticket --join '#ops'
  plainsong account password bob          (also logs bob out everywhere)
  plainsong account list                  (--admin lists only the admins)
  plainsong account suspend bob           (`resume` lifts the suspension)
  plainsong account close bob
  plainsong account close bob --erase     (also erases all that bob has sent)

`list` prints four columns, separated by tabs: the name, the last login, `active` or `suspended`, and the rooms. A login within an \
hour of the previous one is not recorded. An account that is in more than 24 rooms takes several lines.

Exit codes: 0 success, 1 refused, 66 the password file cannot be read, 69 no replica answers, 74 the file named by --to cannot be \
written, 75 the outcome is unknown or the work is not finished (repeat the command), 78 invalid config.";

/// The action that `plainsong account` performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum AccountAction {
    /// Create the account
    Create,
    /// Set a new password. This revokes the account's tickets and logs out its sessions
    Password,
    /// List all accounts with their last login, whether they are suspended, and their rooms
    List,
    /// Make the account an admin, who can invite and suspend people, reset their passwords, and moderate rooms
    Admin,
    /// Print a link that creates the first admin. It works once, within an hour, and only while the cluster has no admin
    FirstAdmin,
    /// Close the account's connections, and refuse its logins and direct messages to it. It keeps its password, rooms and messages
    Suspend,
    /// Lift the account's suspension
    Resume,
    /// Delete the account and its mailbox, and log out its sessions
    Close,
}

/// The arguments of `plainsong account`.
#[derive(Args, Debug)]
pub struct AccountArgs {
    /// The action to perform
    pub action: AccountAction,
    /// The name of the account; required for every action except `list` and `first-admin`
    #[arg(value_parser = Name::fold)]
    pub name: Option<Name>,
    /// Read the new password from the first line of this file [default: prompt in a terminal, otherwise read standard input]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub password_file: Option<PathBuf>,
    /// Generate a random password and print it
    #[arg(long, conflicts_with = "password_file")]
    pub generate: bool,
    /// Write the generated password to this new file, readable only by you, instead of printing it
    #[arg(long, value_name = "FILE", requires = "generate", value_hint = ValueHint::FilePath)]
    pub to: Option<PathBuf>,
    /// Add the account to this room; may be repeated (quote '#ops', because # starts a comment in the shell). If this creates the room,
    /// every message in it alerts its members, and the next account that joins becomes its owner
    #[arg(long = "join", value_name = "ROOM", value_parser = Name::fold_room)]
    pub rooms: Vec<Name>,
    /// Print a ticket, which is a token that a program can use instead of a password. Without --generate or --password-file, the account
    /// gets a random password that is not shown, so only the ticket can log in
    #[arg(long)]
    pub ticket: bool,
    /// With `close`: also erase the messages that the account has sent, in all rooms and in the mailboxes of their recipients. This works
    /// for an account that is already deleted, too
    #[arg(long)]
    pub erase: bool,
    /// With `create`: make the new account an admin. With `list`: list only the admins
    #[arg(long)]
    pub admin: bool,
    /// With `admin`: take the role away, and revoke the links that the account has created
    #[arg(long)]
    pub remove: bool,
    #[command(flatten)]
    pub operator: OperatorArgs,
}

/// Runs `plainsong account`. `file` is the config file, from which a client finds the replicas.
pub fn run(args: &AccountArgs, config: &Config, file: &Path) -> Result<(), Failure> {
    let is_plain = matches!(
        args.action,
        AccountAction::List
            | AccountAction::Admin
            | AccountAction::FirstAdmin
            | AccountAction::Suspend
            | AccountAction::Resume
            | AccountAction::Close
    );
    if is_plain && (args.generate || args.password_file.is_some() || args.ticket || !args.rooms.is_empty()) {
        return Err(Failure::new(Exit::Usage, "this action does not take a password, --ticket or --join"));
    }
    if args.erase && args.action != AccountAction::Close {
        return Err(Failure::new(Exit::Usage, "only `close` takes --erase"));
    }
    if args.admin && !matches!(args.action, AccountAction::Create | AccountAction::List) {
        let why =
            "only `create` and `list` take --admin; `plainsong account admin NAME` makes an existing account an admin";
        return Err(Failure::new(Exit::Usage, why));
    }
    if args.remove && args.action != AccountAction::Admin {
        return Err(Failure::new(Exit::Usage, "only `admin` takes --remove"));
    }
    let name = match (&args.name, args.action) {
        (None, AccountAction::List) => return list::run(&args.operator, config, args.admin),
        (Some(_), AccountAction::List) => {
            return Err(Failure::new(Exit::Usage, "`list` prints all accounts, and takes no name"));
        }
        (None, AccountAction::FirstAdmin) => return first_admin::run(&args.operator, config),
        (Some(_), AccountAction::FirstAdmin) => {
            return Err(Failure::new(Exit::Usage, "`first-admin` takes no name: whoever opens the link chooses one"));
        }
        (None, _) => return Err(Failure::new(Exit::Usage, "this action needs the name of an account")),
        (Some(name), AccountAction::Close) if args.erase => {
            return erasure::close_account(&args.operator, config, name);
        }
        (Some(name), AccountAction::Close) => return deletion::run(&args.operator, config, name),
        (Some(name), AccountAction::Suspend) => return suspend(&args.operator, config, name),
        (Some(name), AccountAction::Admin) => return set_admin(args, config, name, !args.remove),
        (Some(name), _) => name,
    };
    let access = args.operator.access(config)?;
    let mut generated_password = None;
    let mut known = String::new();
    let change = if args.action == AccountAction::Resume {
        AccountChange::Resume
    } else {
        let is_new = args.action == AccountAction::Create;
        if is_new {
            name.check_name_for_create().map_err(|bad| refused(bad.to_string()))?;
        }
        let typed = match &args.password_file {
            _ if args.generate => generated_password.insert(generated::password()?).clone(),
            None if args.ticket => generated::password()?,
            Some(path) => first_line(path)?,
            None => read_password(name)?,
        };
        let hash = hashed(&typed)?;
        known = typed;
        if is_new { AccountChange::Create(hash) } else { AccountChange::Password(hash) }
    };
    if let (Some(file), Some(password)) = (&args.to, &generated_password) {
        // Check first that a member answers, so that no file is written for a change that cannot be made.
        block_on(ask_any(&args.operator.contacts(config), &access, &OperatorRequest::MemberDirectory))??;
        generated::store(password, file)?;
    }
    if let Err(failure) = operate(&args.operator, config, name, change) {
        match &args.to {
            // The change was refused, so the password in the file belongs to no account.
            Some(file) if failure.exit() == Exit::Failed => drop(fs::remove_file(file)),
            Some(file) => {
                let file = file.display();
                output::print_stderr(&format!(
                    "the password is in {file}: repeat the command with `--password-file {file}`"
                ));
            }
            None => {}
        }
        return Err(failure);
    }
    output::print_stderr(&match args.action {
        AccountAction::Create => format!("created account {name}"),
        AccountAction::Password => format!("changed the password of {name}, and logged it out everywhere"),
        AccountAction::Resume => format!("{name} can log in again"),
        AccountAction::Close
        | AccountAction::List
        | AccountAction::Admin
        | AccountAction::FirstAdmin
        | AccountAction::Suspend => {
            unreachable!("they have returned")
        }
    });
    match (&args.to, generated_password) {
        (Some(file), _) => output::print_stderr(&format!("its password is in {}", file.display())),
        (None, Some(password)) => output::print(&format!("{password}\n"))?,
        (None, None) => {}
    }
    if args.admin {
        let context = format!("the account exists, but is not an admin yet (`plainsong account admin {name}`)");
        set_admin(args, config, name, true).map_err(|failure| failure.within(&context))?;
    }
    start::run(args, name, &known, file)
}

fn suspend(operator: &OperatorArgs, config: &Config, name: &Name) -> Result<(), Failure> {
    access::reporting(operator, config, name, || {
        operate(operator, config, name, AccountChange::Suspend)?;
        output::print_stderr(&format!(
            "suspended account {name}; `plainsong account resume {name}` lifts the suspension"
        ));
        Ok(())
    })
}

fn set_admin(args: &AccountArgs, config: &Config, name: &Name, is_admin: bool) -> Result<(), Failure> {
    operate(&args.operator, config, name, AccountChange::Admin(is_admin))?;
    output::print_stderr(&if is_admin {
        format!("{name} is an admin, and can invite people from the web client")
    } else {
        format!("{name} is not an admin")
    });
    Ok(())
}

fn refused(why: impl Into<String>) -> Failure {
    Failure::new(Exit::Failed, why)
}

fn hashed(typed: &str) -> Result<PasswordHash, Failure> {
    let password = Password::chosen(typed).map_err(|refusal| refused(refusal.text))?;
    let password = password
        .ok_or_else(|| refused("the password is empty: nothing was changed; --generate creates a random one"))?;
    Ok(hash_password(&password)?)
}

/// Reads a new password from standard input. At a terminal it is typed twice, because it is not shown; a script gives it once.
fn read_password(name: &Name) -> Result<String, Failure> {
    if !io::stdin().is_terminal() {
        return Ok(output::ask("")?);
    }
    let _silent = EchoOffGuard::enter()?;
    let typed = output::ask(&format!("new password for {name}: "))?;
    let again = output::ask("repeat the password: ")?;
    if typed == again { Ok(typed) } else { Err(refused("the passwords do not match: try again")) }
}

/// Turns off the terminal's echo. Dropping it restores the previous settings, which it holds.
struct EchoOffGuard(Termios);

impl EchoOffGuard {
    fn enter() -> io::Result<Self> {
        let found = tcgetattr(io::stdin())?;
        let mut silent = found.clone();
        silent.local_modes -= LocalModes::ECHO;
        silent.local_modes |= LocalModes::ECHONL;
        tcsetattr(io::stdin(), OptionalActions::Flush, &silent)?;
        Ok(Self(found))
    }
}

impl Drop for EchoOffGuard {
    fn drop(&mut self) {
        // If the terminal is gone, there is nothing to restore.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.0);
    }
}
