//! Digests of the files that `plainsong apply` copies beside the config, by which `status` finds a host that has other ones.
//!
//! Anybody may ask for the status, and a file may hold nothing but a short topic or a phone number. So each digest is keyed with the
//! cluster's secret, and reveals neither the name nor the content of its file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use argon2::Argon2;
use chat::Hex;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use super::program_files::{self, sibling_name};
use super::{BACKUP_FILE, Config, FIREWALL_FILE, utf8, without_padding};

/// The detail of `status` with the digests of the answering replica's copied files, separated by spaces, or `-` if it has none.
pub const COPIED_DETAIL: &str = "copied";
/// A larger file does not fit into what `plainsong apply` sends.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// The number of files that are compared, which keeps the detail within a line.
const FILES_MAX: usize = 64;
const DIGEST_BYTES: usize = 8;

/// Computes the digests for one config.
pub struct CopiedFiles {
    config: Config,
    /// The key is derived slowly, so that a digest does not help to guess the secret. That waits until there is a file.
    key: Option<[u8; 32]>,
}

impl CopiedFiles {
    /// Prepares the digests of the files that `config` needs.
    #[must_use]
    pub fn new(config: &Config) -> Self {
        Self { config: config.clone(), key: None }
    }

    /// Reads the text files beside the config `file`, and returns their digests by name, or `None` if the secret cannot be read.
    /// Certificates are left out, because each host may have its own. Other checks find another secret or ACME account key.
    pub fn digests(&mut self, file: &Path) -> Option<BTreeMap<String, String>> {
        let mut paths = program_files::find(file, &self.config);
        paths.extend([FIREWALL_FILE, BACKUP_FILE].map(|name| file.with_file_name(name)));
        paths.extend(self.config.tls.iter().map(|tls| tls.ca.clone()));
        if let Some(tls) = self.config.certificate() {
            paths.retain(|path| *path != tls.cert && *path != tls.key);
        }
        let mut digests = BTreeMap::new();
        for name in paths.iter().filter_map(|path| sibling_name(file, path)).take(FILES_MAX) {
            let Some(text) = read_text(&file.with_file_name(name)) else { continue };
            let mut mac = Hmac::<Sha256>::new_from_slice(&self.key()?).expect("HMAC takes a key of any length");
            mac.update(format!("{name}/{text}").as_bytes());
            digests.insert(name.to_owned(), Hex(&mac.finalize().into_bytes()[..DIGEST_BYTES]).to_string());
        }
        Some(digests)
    }

    fn key(&mut self) -> Option<[u8; 32]> {
        if self.key.is_none() {
            let secret = self.config.read_secret().ok()?;
            let salt = format!("plainsong files|{}", self.config.cluster);
            let mut key = [0; 32];
            Argon2::default()
                .hash_password_into(without_padding(&secret).as_bytes(), salt.as_bytes(), &mut key)
                .ok()?;
            crate::memory::release_to_os();
            self.key = Some(key);
        }
        self.key
    }
}

fn read_text(path: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    path.is_file().then(|| File::open(path).ok())??.take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    String::from_utf8(utf8(bytes)).ok()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn digests(secret: &str, topics: &str) -> BTreeMap<String, String> {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let config = format!(
            "replicas: [{{id: 1, host: localhost, port: 1, internal_port: 2}}]\nsecret: {secret}-0123456789abcdef\n\
             oncall: {{ rooms: ['#ops'], command: page.sh }}"
        );
        for (name, text) in [("config.yaml", &*config), ("page.sh", "cat /etc/plainsong/topics"), ("topics", topics)] {
            fs::write(folder.path().join(name), text).expect("written");
        }
        let file = folder.path().join("config.yaml");
        CopiedFiles::new(&Config::load(&file).expect("it is valid")).digests(&file).expect("it has a secret")
    }

    #[test]
    fn a_digest_depends_on_its_file_and_on_the_secret_but_not_on_the_folder() {
        let first = digests("one", "anna A");
        assert_eq!(first, digests("one", "anna A"));
        let changed = digests("one", "anna B");
        assert!(changed["topics"] != first["topics"] && changed["page.sh"] == first["page.sh"]);
        assert_ne!(digests("two", "anna A")["topics"], first["topics"]);
    }
}
