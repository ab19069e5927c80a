//! Opens an export as a set of files, whether it is a ZIP, a directory or a single JSONL file, and finds out whose export it is.
//!
//! Files are only ever found through the [`Index`], which lists what is inside. So no path in the export's data can lead outside of it.

mod directory;
pub(crate) mod paths;
pub(crate) mod zip;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use ::zip::ZipArchive;

use crate::error::{MigrationError, Result};

/// The files of which one marks the top directory of a Slack export.
const SLACK_LISTS: [&str; 3] = ["channels.json", "users.json", "org_users.json"];
/// The names of the main file of a Mattermost export, besides any other `*.jsonl`.
const BULK_FILES: [&str; 2] = ["import.jsonl", "export.json"];
/// The error text for input of an unknown kind.
pub(crate) const NO_EXPORT: &str = "this is neither a Slack export, which has users.json and channels.json, nor a Mattermost bulk \
    export, whose first line is {\"type\":\"version\",\"version\":1}";

/// The product that made an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Product {
    Slack,
    /// Mattermost, with the path of the JSONL file in the export.
    Mattermost(String),
}

/// An open export.
pub(crate) struct Archive {
    pub index: Index,
    pub reader: Reader,
}

/// The regular files of an export, by their normalised paths below its top directory.
#[derive(Default)]
pub(crate) struct Index {
    entries: BTreeMap<String, Entry>,
    /// The number of symbolic links, which are not followed.
    pub links: u64,
}

/// One file of an export.
pub(crate) struct Entry {
    location: Location,
    pub bytes: u64,
}

enum Location {
    InZip(usize),
    OnDisk(PathBuf),
}

/// Reads the files that an [`Index`] lists.
pub(crate) struct Reader(Option<ZipArchive<BufReader<File>>>);

impl Archive {
    /// Opens the export at `path`, and checks what can be checked without reading its files. Also returns which product made it.
    pub fn open(path: &Path) -> Result<(Self, Product)> {
        let no_input = |source| MigrationError::NoInput { path: path.to_owned(), source };
        let shown = path.to_string_lossy();
        let metadata = fs::metadata(path).map_err(no_input)?;
        let mut index = Index::default();
        let mut zip = None;
        if metadata.is_dir() {
            directory::list(path, "", &mut index)?;
        } else if !metadata.is_file() {
            return Err(MigrationError::in_file(&shown, "this is not a regular file; save the export to one first"));
        } else {
            let mut start = Vec::new();
            File::open(path).and_then(|file| file.take(2).read_to_end(&mut start)).map_err(no_input)?;
            if start != b"PK" {
                return Self::open_jsonl(path, metadata.len());
            }
            zip = Some(zip::list(File::open(path).map_err(no_input)?, &shown, &mut index)?);
        }
        let product = index.descend_to_export().map_err(|why| MigrationError::in_file(&shown, why))?;
        Ok((Self { index, reader: Reader(zip) }, product))
    }

    /// Opens a single JSONL file. Its attached files are in the directory `data` next to it.
    fn open_jsonl(path: &Path, bytes: u64) -> Result<(Self, Product)> {
        let mut index = Index::default();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let data = path.with_file_name("data");
        if fs::symlink_metadata(&data).is_ok_and(|data| data.is_dir()) {
            directory::list(&data, "data/", &mut index)?;
        }
        let real =
            fs::canonicalize(path).map_err(|source| MigrationError::NoInput { path: path.to_owned(), source })?;
        index.entries.insert(name.clone(), Entry { location: Location::OnDisk(real), bytes });
        Ok((Self { index, reader: Reader(None) }, Product::Mattermost(name)))
    }
}

impl Index {
    /// Looks up a file by its path inside the export. The path must be normalised: in Unicode NFC, with `/` between its parts, and without
    /// empty parts or `.`.
    pub fn get(&self, path: &str) -> Option<&Entry> {
        self.entries.get(path)
    }

    /// Returns the files whose paths begin with `prefix`, in the order of their paths.
    pub fn below<'a>(&'a self, prefix: &str) -> impl Iterator<Item = (&'a str, &'a Entry)> + use<'a> {
        let prefix = prefix.to_owned();
        let later = self.entries.range(prefix.clone()..).map(|(path, entry)| (path.as_str(), entry));
        later.take_while(move |(path, _)| path.starts_with(&prefix))
    }

    /// Adds a file under its path as the archive has it, unless macOS has added it.
    fn add(&mut self, path: &str, entry: Entry) {
        let path = paths::normalize(path);
        if !paths::is_macos_metadata(&path) {
            self.entries.entry(path).or_insert(entry);
        }
    }

    /// Finds the outermost directory that has an export, and drops everything outside of it.
    fn descend_to_export(&mut self) -> std::result::Result<Product, String> {
        let is_marker = |name: &str| SLACK_LISTS.contains(&name) || is_bulk_file(name);
        let markers = self.entries.keys().map(|path| paths::split(path)).filter(|(_, name)| is_marker(name));
        let mut tops: Vec<(usize, &str)> = markers.map(|(top, _)| (top.matches('/').count(), top)).collect();
        tops.sort_unstable();
        tops.dedup();
        let top = match tops[..] {
            [] => return Err(NO_EXPORT.to_owned()),
            [(depth, one), (next_depth, other), ..] if depth == next_depth => {
                return Err(format!("it has several exports, in {one:?} and {other:?}; import one at a time"));
            }
            [(_, top), ..] => top.to_owned(),
        };
        let inside = |(path, entry): (String, Entry)| Some((path.strip_prefix(&top)?.to_owned(), entry));
        self.entries = std::mem::take(&mut self.entries).into_iter().filter_map(inside).collect();
        if SLACK_LISTS.iter().any(|list| self.entries.contains_key(*list)) {
            self.check_slack_lists().map(|()| Product::Slack)
        } else {
            self.find_bulk_file().map(Product::Mattermost)
        }
    }

    fn check_slack_lists(&self) -> std::result::Result<(), String> {
        let has_workspaces = self.below("teams/").any(|(path, _)| path.ends_with("/channels.json"));
        if has_workspaces || self.get("org_users.json").is_some() && self.get("users.json").is_none() {
            return Err("this is the export of a whole Enterprise Grid organisation; export one workspace".to_owned());
        }
        match ["users.json", "channels.json"].into_iter().find(|list| self.get(list).is_none()) {
            Some(list) => Err(format!("this Slack export lacks {list}")),
            None => Ok(()),
        }
    }

    fn find_bulk_file(&self) -> std::result::Result<String, String> {
        let found: Vec<&String> =
            self.entries.keys().filter(|path| !path.contains('/') && is_bulk_file(path)).collect();
        match found[..] {
            [only] => Ok(only.clone()),
            _ if self.get(BULK_FILES[0]).is_some() => Ok(BULK_FILES[0].to_owned()),
            _ => Err(format!("it has several JSONL files, and none is named {}: {found:?}", BULK_FILES[0])),
        }
    }
}

fn is_bulk_file(name: &str) -> bool {
    BULK_FILES.contains(&name) || name.ends_with(".jsonl")
}

impl Reader {
    /// Opens the file that the index lists under `path`. Reading it fails if it is damaged, or longer than the index says.
    pub fn open(&mut self, path: &str, entry: &Entry) -> Result<Box<dyn Read + '_>> {
        match (&entry.location, &mut self.0) {
            (Location::InZip(number), Some(archive)) => zip::open(archive, *number, path),
            (Location::OnDisk(file), _) => Ok(Box::new(directory::open(file)?.take(entry.bytes))),
            (Location::InZip(_), None) => unreachable!("only a ZIP lists such entries"),
        }
    }
}
