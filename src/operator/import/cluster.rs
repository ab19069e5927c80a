//! The requests that an import sends to the members, each repeated through a change of leader or the loss of a replica.

use std::fs::File;
use std::time::Duration;

use chat::{FileHash, ImportId, ImportInquiry, ImportProgress, ImportSurvey, SurveyPage};
use plainsong_command::operator::client::{MemberAnswer, Recipients, ask_all, ask_any, ask_for_change, upload};
use plainsong_command::operator::{OperatorArgs, describe};
use plainsong_command::{Exit, Failure, block_on};
use plainsong_migration::import::Destination;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::PeerAccess;
use plainsong_server::config::Config;
use plainsong_server::operator::{ImportStream, OperatorAnswer, OperatorConnection};
use tokio::time::{Instant, sleep};

/// How long a request that changes something is repeated while the cluster cannot carry it out.
const WRITE_PATIENCE: Duration = Duration::from_secs(30);
/// The same for a question. It outlasts an election.
const READ_PATIENCE: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The members of the cluster into which an export is imported.
pub(super) struct Cluster {
    contacts: Vec<String>,
    access: PeerAccess,
}

impl Cluster {
    pub fn new(operator: &OperatorArgs, config: &Config) -> Result<Self, Failure> {
        Ok(Self { contacts: operator.contacts(config), access: operator.access(config)? })
    }

    /// Returns the bytes that the cluster's files count towards `limits.files_total`.
    pub fn file_usage(&self) -> Result<u64, Failure> {
        match self.read(&OperatorRequest::FileUsage)? {
            Some(OperatorReply::FileUsage(bytes)) => Ok(bytes),
            other => Err(unfinished(other)),
        }
    }

    fn read(&self, request: &OperatorRequest) -> Result<Option<OperatorReply>, Failure> {
        let ask = async || Ok(ask_any(&self.contacts, &self.access, request).await?.answer.reply);
        block_on(async {
            // It is no use to wait for a cluster that is not running.
            match ask().await? {
                Some(OperatorReply::Retry { .. }) => repeat(READ_PATIENCE, ask).await,
                reply => Ok(reply),
            }
        })?
    }

    /// Sends a change, and retries it for a limited time until a member gives a final reply.
    pub async fn write(&self, request: &OperatorRequest) -> Result<Option<OperatorReply>, Failure> {
        repeat(WRITE_PATIENCE, async || self.write_once(request).await).await
    }

    /// Sends a change to one member after the other, until one can answer it. It makes only one such round.
    pub async fn write_once(&self, request: &OperatorRequest) -> Result<Option<OperatorReply>, Failure> {
        Ok(ask_for_change(&self.contacts, &self.access, request).await?.answered.answer.reply)
    }

    /// Opens a stream with its first batch, as [`ImportStream::open`] does. Returns `None` after an error.
    ///
    /// It prefers the leader. Any other member would take a further round trip for each group of records that it forwards.
    pub async fn open_stream(&self, first: &OperatorRequest) -> Option<(OperatorAnswer, Option<ImportStream>)> {
        let request = OperatorRequest::Leaders;
        let answers =
            ask_all(&self.contacts, Recipients::Contacts, &self.access, &request, is_from_leader).await.ok()?;
        let chosen = answers.iter().find(|answered| is_from_leader(answered)).or(answers.first())?;
        let connection = OperatorConnection::open(&chosen.member, &self.access).await.ok()?;
        ImportStream::open(connection, first).await.ok()
    }

    /// Uploads a file, and waits until a majority has it.
    pub async fn upload(&self, file: &File, hash: FileHash, bytes: u64) -> Result<(), Failure> {
        let send = async || Ok(upload(&self.contacts, &self.access, file, hash, bytes).await?.answered.answer.reply);
        match repeat(WRITE_PATIENCE, send).await? {
            Some(OperatorReply::FileKept) => Ok(()),
            other => Err(unfinished(other)),
        }
    }
}

impl Destination for Cluster {
    type Error = Failure;

    fn progress(&self, import: ImportId) -> Result<ImportProgress, Failure> {
        match self.read(&OperatorRequest::ImportStatus(ImportInquiry { import, names: Vec::new() }))? {
            Some(OperatorReply::ImportStatus(status)) => Ok(status.progress),
            other => Err(unfinished(other)),
        }
    }

    fn survey(&self, survey: ImportSurvey) -> Result<SurveyPage, Failure> {
        match self.read(&OperatorRequest::ImportSurvey(survey))? {
            Some(OperatorReply::ImportSurvey(page)) => Ok(page),
            other => Err(unfinished(other)),
        }
    }
}

/// Returns whether the member that has listed the changes of the leader is the last leader in its list.
fn is_from_leader(MemberAnswer { member, answer }: &MemberAnswer) -> bool {
    let Some(OperatorReply::Leaders(changes)) = &answer.reply else { return false };
    let leader = changes.iter().max_by_key(|change| change.term).map(|change| change.leader);
    answer.members.addresses.iter().any(|address| Some(address.id) == leader && address.replicas == *member)
}

/// Repeats `ask` while no member answers, or the reply is a temporary failure. The time counts from the first failure.
async fn repeat(
    patience: Duration,
    ask: impl AsyncFn() -> Result<Option<OperatorReply>, Failure>,
) -> Result<Option<OperatorReply>, Failure> {
    let mut failing_since = None;
    loop {
        let result = ask().await;
        if !matches!(result, Ok(Some(OperatorReply::Retry { .. })) | Err(_)) {
            return result;
        }
        if failing_since.get_or_insert_with(Instant::now).elapsed() >= patience {
            return result;
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Creates the temporary failure for a reply that says that the cluster cannot continue the import at present.
pub(super) fn unfinished(reply: Option<OperatorReply>) -> Failure {
    let why = match reply {
        Some(OperatorReply::Retry { code, text }) => format!("{text} ({code})"),
        other => describe(other),
    };
    Failure::new(
        Exit::Temporary,
        format!("the cluster cannot take the import now: {why}\nrepeat the command to continue"),
    )
}
