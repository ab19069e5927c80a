//! Keeps a replica's automatic certificate, and its failed attempts to renew it, on disk. Only the replica's user can read them.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::schedule::Failures;

/// The content of the file of failures.
#[derive(Deserialize, Serialize)]
struct FailedOrders {
    /// What was ordered, and from whom.
    order: String,
    failures: Failures,
    /// Why the last attempt has failed.
    #[serde(default)]
    reason: Option<String>,
}

/// The files of one replica in the folder for automatic certificates.
pub(super) struct Store {
    folder: PathBuf,
    id: u16,
}

impl Store {
    pub fn new(folder: PathBuf, id: u16) -> Self {
        Self { folder, id }
    }

    /// Returns the file with the private key and the chain of certificates. They share a file, so that they are replaced together.
    pub fn certificate_file(&self) -> PathBuf {
        self.folder.join(format!("{}.pem", self.id))
    }

    fn failures_file(&self) -> PathBuf {
        self.folder.join(format!("{}.failures.json", self.id))
    }

    /// Reads the certificate file. Returns `None` if there is none.
    pub fn read_certificate(&self) -> io::Result<Option<String>> {
        match fs::read_to_string(self.certificate_file()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(Some),
        }
    }

    pub fn write_certificate(&self, pem: &str) -> io::Result<()> {
        self.replace(&self.certificate_file(), pem.as_bytes())
    }

    /// Reads the record of this replica's failed attempts to get the certificate that `order` describes. A missing or damaged file counts
    /// as no failures, and so does one about other names or another certificate authority.
    pub fn read_failures(&self, order: &str) -> (Failures, Option<String>) {
        let stored =
            fs::read(self.failures_file()).ok().and_then(|json| serde_json::from_slice::<FailedOrders>(&json).ok());
        stored.filter(|stored| stored.order == order).map(|stored| (stored.failures, stored.reason)).unwrap_or_default()
    }

    pub fn write_failures(&self, order: String, failures: Failures, reason: Option<String>) -> io::Result<()> {
        self.replace(&self.failures_file(), &serde_json::to_vec(&FailedOrders { order, failures, reason })?)
    }

    /// Replaces a file atomically and durably.
    fn replace(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        // `tempfile` creates the file with mode 0600.
        let mut file = tempfile::Builder::new().prefix(".plainsong-").tempfile_in(&self.folder)?;
        file.write_all(content)?;
        file.as_file().sync_all()?;
        file.persist(path).map_err(|failed| failed.error)?;
        File::open(&self.folder)?.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    #[test]
    fn the_files_are_private_and_belong_to_one_replica() {
        let data = tempfile::tempdir().expect("a temporary folder");
        let [one, two] = [1, 2].map(|id| Store::new(data.path().join("certificates"), id));
        let failures = Failures::default().with_validation(7, true);
        one.write_failures("a".to_owned(), failures, Some("why".to_owned()))
            .and_then(|()| one.write_certificate("pem"))
            .expect("written");
        assert_eq!(
            (one.read_failures("a").0, one.read_certificate().expect("read")),
            (failures, Some("pem".to_owned()))
        );
        assert_eq!((two.read_failures("a").0, two.read_certificate().expect("read")), (Failures::default(), None));
        assert_eq!(one.read_failures("a").1.as_deref(), Some("why"));
        assert_eq!(one.read_failures("b").0, Failures::default(), "they were those of another order");
        let mode = |path: &Path| fs::metadata(path).expect("it exists").mode() & 0o777;
        assert_eq!((mode(&one.folder), mode(&one.certificate_file())), (0o700, 0o600));
    }
}
