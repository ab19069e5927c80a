//! Reads certificates and keys from PEM, and says what is wrong with a file.
//!
//! An error never contains a byte of the file, which may be a private key. The errors of libraries quote it: so none of them is
//! printed, and the cause is found here. Pure.

use std::fmt;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
/// The dashes that end the `BEGIN` line and the `END` line.
const DASHES: &str = "-----";
/// A key with a passphrase has this word in its first line or in a header.
const ENCRYPTED: &str = "ENCRYPTED";

/// What a PEM file is expected to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Item {
    /// At least one certificate.
    Certificate,
    /// A private key.
    Key,
}

impl Item {
    /// Returns how the item's PEM label ends. Only the end is fixed, because there are `RSA PRIVATE KEY` and others.
    fn label(self) -> &'static str {
        match self {
            Self::Certificate => "CERTIFICATE",
            Self::Key => "PRIVATE KEY",
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Certificate => "certificate",
            Self::Key => "private key",
        })
    }
}

/// Why a PEM file does not yield the expected certificate or key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadPem {
    /// The whole file is one line, as after `echo $KEY > key.pem`.
    #[error(
        "the {0} has lost its line breaks: copy the file again; a shell keeps them in quotes, as in `echo \"$PEM\" > FILE`"
    )]
    OneLine(Item),
    /// Other characters precede `-----BEGIN` on its line.
    #[error("the lines of the {0} do not begin with `-----`: remove the spaces or characters before it")]
    Indented(Item),
    /// There is no `-----END`.
    #[error("the end of the {0} is missing: copy the file again")]
    Cut(Item),
    /// The key has a passphrase, which nobody could type when a replica starts.
    #[error("the private key is encrypted: remove its passphrase with `openssl pkey -in FILE -out NEW_FILE`")]
    Encrypted,
    /// The file contains something else, or nothing.
    #[error("it contains no {0} in PEM format: name another file, or convert this one with `openssl`")]
    Missing(Item),
    /// The file has the item's label, but its content is damaged.
    #[error("the {0} is damaged: copy the file again")]
    Damaged(Item),
}

/// Parses all certificates of a PEM file. It is an error if there is none.
pub(crate) fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, BadPem> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    found.ok().filter(|found| !found.is_empty()).ok_or_else(|| cause(pem, Item::Certificate))
}

/// Parses the first private key of a PEM file.
pub(crate) fn key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, BadPem> {
    PrivateKeyDer::from_pem_slice(pem).map_err(|_| cause(pem, Item::Key))
}

/// Diagnoses why the item cannot be read from the file.
fn cause(pem: &[u8], item: Item) -> BadPem {
    let text = String::from_utf8_lossy(pem);
    let beginnings = text.match_indices(BEGIN).map(|(at, begin)| (&text[..at], &text[at + begin.len()..]));
    let named = beginnings.filter_map(|(before, after)| Some((before, after.split_once(DASHES)?)));
    let Some((before, (_, content))) = { named }.find(|(_, (name, _))| name.ends_with(item.label())) else {
        return BadPem::Missing(item);
    };
    match item {
        _ if content.lines().next().is_some_and(|line| !line.trim().is_empty()) => BadPem::OneLine(item),
        _ if !before.is_empty() && !before.ends_with(['\n', '\r']) => BadPem::Indented(item),
        _ if !content.contains(END) => BadPem::Cut(item),
        Item::Key if text.contains(ENCRYPTED) => BadPem::Encrypted,
        _ => BadPem::Damaged(item),
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertifiedKey, generate_simple_self_signed};

    use super::*;

    /// A certificate and its key.
    fn pair() -> [String; 2] {
        let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["a".to_owned()]).expect("a certificate");
        [cert.pem(), signing_key.serialize_pem()]
    }

    #[test]
    fn a_key_that_lost_its_line_breaks_is_not_printed() {
        let [_, pem] = pair();
        let secret = pem.lines().nth(1).expect("a line of the key");
        let of = |text: String| key(text.as_bytes()).expect_err("it is no PEM");
        for (text, cause) in [
            (pem.replace('\n', " "), BadPem::OneLine(Item::Key)),
            (pem.replace('\n', " ") + "\n", BadPem::OneLine(Item::Key)),
            (pem.replace('\n', ""), BadPem::OneLine(Item::Key)),
            (pem.replace('\n', "\\n"), BadPem::OneLine(Item::Key)),
            (pem.replace('\n', "\n  ").replacen('-', "  -", 1), BadPem::Indented(Item::Key)),
            (format!("\u{feff}{pem}"), BadPem::Indented(Item::Key)),
            (pem.lines().take(2).collect::<Vec<_>>().join("\n"), BadPem::Cut(Item::Key)),
            (pem.replacen(secret, &format!("*{secret}"), 1), BadPem::Damaged(Item::Key)),
            (pem.replace("PRIVATE", "ENCRYPTED PRIVATE"), BadPem::Encrypted),
            (secret.to_owned(), BadPem::Missing(Item::Key)),
            (String::new(), BadPem::Missing(Item::Key)),
        ] {
            let found = of(text.clone());
            assert_eq!(found, cause, "{text}");
            let said = format!("{found} {found:?}");
            let numbers = format!("{:?}", secret.as_bytes());
            assert!(!said.contains(&secret[..8]) && !said.contains(numbers.trim_matches(['[', ']'])), "{said}");
        }
    }

    #[test]
    fn a_file_of_the_wrong_kind_is_distinguished_from_a_damaged_one() {
        let [cert, pem] = pair();
        assert_eq!(key(cert.as_bytes()), Err(BadPem::Missing(Item::Key)));
        assert_eq!(certificates(pem.as_bytes()), Err(BadPem::Missing(Item::Certificate)));
        assert_eq!(certificates(cert.replace('\n', " ").as_bytes()), Err(BadPem::OneLine(Item::Certificate)));
        let both = format!("{pem}{cert}{cert}");
        assert_eq!(certificates(both.as_bytes()).map(|all| all.len()), Ok(2));
        assert!(key(both.as_bytes()).is_ok());
        let one_line = format!("{cert}{}", pem.replace('\n', " "));
        assert_eq!(key(one_line.as_bytes()), Err(BadPem::OneLine(Item::Key)));
        assert_eq!(key(format!("{cert}{pem}").replace('\n', " ").as_bytes()), Err(BadPem::OneLine(Item::Key)));
    }
}
