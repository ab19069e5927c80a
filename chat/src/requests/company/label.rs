//! What people see of a link to the company login. It decides nothing: only the [`crate::CompanyIdentity`] does.

use std::fmt;

use crate::grammar::control::has_control;
use crate::limits::COMPANY_TEXT_BYTES_MAX;
use crate::storage::{Encoding, Row};
use crate::types::AccountId;
use crate::types::profile::normalize;

/// The provider of a linked account, and the person's name there. `Display` prints both, with a space between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompanyLabel {
    issuer: Box<str>,
    name: Box<str>,
}

impl CompanyLabel {
    /// Makes a provider's texts fit into a field of a line. Forbidden characters become spaces, and a long text is cut.
    pub fn new(issuer: &str, name: &str) -> Self {
        Self { issuer: fitted(issuer).replace(' ', "").into(), name: fitted(name).into() }
    }

    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let (issuer, name) = printed.split_once(' ').filter(|_| !has_control(printed) && !printed.contains('|'))?;
        (issuer.len().max(name.len()) <= COMPANY_TEXT_BYTES_MAX)
            .then(|| Self { issuer: issuer.into(), name: name.into() })
    }

    /// Returns the provider's URL.
    pub fn issuer(&self) -> &str {
        &self.issuer
    }

    /// Returns the person's name at the provider.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns whether the link was made at this provider.
    pub fn is_from(&self, issuer: &str) -> bool {
        self.issuer == Self::new(issuer, "").issuer
    }
}

fn fitted(text: &str) -> String {
    let text = normalize(&text.replace(|char: char| char.is_control() || char == '|', " "));
    text[..text.floor_char_boundary(COMPANY_TEXT_BYTES_MAX)].trim_end().to_owned()
}

impl fmt::Display for CompanyLabel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.issuer, self.name)
    }
}

impl Encoding for CompanyLabel {
    fn encode(&self, out: &mut String) {
        *out += &format!("{self}| ");
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let (printed, after) = rest.split_once("| ")?;
        *rest = after;
        Self::parse(printed)
    }
}

impl Row for CompanyLabel {
    const TABLE: &'static str = "company_labels";
    type Owner = AccountId;
    type Key = ();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_fits_a_line_and_is_read_back() {
        let long = "é".repeat(100);
        for (given, shown) in
            [("Zoë  Day <z@x>", "Zoë Day <z@x>"), ("a|b\nc\u{202e}", "a b c"), ("", ""), (&long, &long[..128])]
        {
            let label = CompanyLabel::new("https://id.example", given);
            assert_eq!((label.name(), label.is_from("https://id.example"), label.is_from("")), (shown, true, false));
            assert_eq!(CompanyLabel::parse_stored(&label.to_stored()), Some(label));
        }
    }
}
