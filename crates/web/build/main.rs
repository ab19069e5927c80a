//! Prepares the web client's files for the library to embed: joins the scripts and the styles without their comments, and compresses
//! each file once.
//!
//! Every file below `assets` is found by itself, so a new one needs no entry anywhere. A script at the top of that folder is an entry
//! point, and is served together with the scripts that it imports (see [`join`]). Scripts in subfolders have no URL of their own, and
//! style sheets in subfolders are appended to `style.css`.

mod comments;
mod join;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use flate2::Compression;
use flate2::write::GzEncoder;
use sha2::{Digest as _, Sha256};

/// The content of files, by their path below `assets`.
type Files = BTreeMap<String, Vec<u8>>;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=assets");
    let mut sources = Files::new();
    read_folder(Path::new("assets"), "", &mut sources)?;

    let mut served = join_scripts(&sources)?;
    join_styles(&mut served)?;
    let release = name_release(&served);
    pin_links(&mut served, &release)?;
    println!("cargo::rustc-env=PLAINSONG_WEB_RELEASE={release}");

    let folder = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo has not set OUT_DIR")?);
    let mut table = String::from("&[\n");
    for (number, (name, plain)) in served.iter().enumerate() {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(plain)?;
        fs::write(folder.join(format!("{number}.gz")), encoder.finish()?)?;
        fs::write(folder.join(format!("{number}.plain")), plain)?;
        let [plain, gzip] = ["plain", "gz"].map(|ending| format!("include_bytes!(\"{number}.{ending}\")"));
        writeln!(table, "    Asset {{ name: {name:?}, plain: {plain}, gzip: {gzip} }},")?;
    }
    table.push(']');
    Ok(fs::write(folder.join("assets.rs"), table)?)
}

/// Reads all files below `folder` into `files`, each with `prefix` before its path. Hidden files and editors' backups are left out.
fn read_folder(folder: &Path, prefix: &str, files: &mut Files) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(['.', '#']) || name.ends_with('~') {
            continue;
        }
        if entry.file_type()?.is_dir() {
            read_folder(&entry.path(), &format!("{prefix}{name}/"), files)?;
        } else {
            files.insert(format!("{prefix}{name}"), fs::read(entry.path())?);
        }
    }
    Ok(())
}

/// Returns the files to serve: each entry point with all that it imports, and every file that is not a script.
fn join_scripts(sources: &Files) -> Result<Files, Box<dyn Error>> {
    let mut code = Vec::new();
    let mut served = Files::new();
    for (name, bytes) in sources {
        if name.ends_with(".js") {
            code.push((name, comments::remove_comment_lines(str::from_utf8(bytes)?)));
        } else {
            served.insert(name.clone(), bytes.clone());
        }
    }
    let scripts: join::Scripts = code.iter().map(|(name, code)| (name.as_str(), code.as_str())).collect();
    for &entry in scripts.keys().filter(|name| !name.contains('/')) {
        served.insert(entry.to_owned(), join::join(entry, &scripts)?.into_bytes());
    }
    Ok(served)
}

/// Appends the style sheets of the subfolders to `style.css` in the order of their paths, so that a page needs one request for all.
fn join_styles(files: &mut Files) -> Result<(), Box<dyn Error>> {
    let parts = files.extract_if(.., |name, _| name.contains('/') && name.ends_with(".css"));
    let joined: Vec<u8> = parts.flat_map(|(_, bytes)| bytes).collect();
    let sheet = files.entry("style.css".to_owned()).or_default();
    sheet.extend(joined);
    *sheet = comments::remove_comment_lines(str::from_utf8(sheet)?).into_bytes();
    Ok(())
}

/// Returns the version with a digest of the files, because two builds of one version can have different files.
fn name_release(files: &Files) -> String {
    let digest =
        files.iter().fold(Sha256::new(), |digest, (name, bytes)| digest.chain_update(name).chain_update(bytes));
    let short =
        format!("{:016x}", u64::from_be_bytes(*digest.finalize().first_chunk().expect("a digest has 32 bytes")));
    format!("{}+{short}", env!("CARGO_PKG_VERSION"))
}

/// Adds the release to the URLs of the scripts and style sheets in each HTML file, so that browsers may cache them for good.
fn pin_links(files: &mut Files, release: &str) -> Result<(), Box<dyn Error>> {
    let pinned: Vec<_> = files.keys().filter(|name| name.ends_with(".js") || name.ends_with(".css")).cloned().collect();
    for (_, page) in files.iter_mut().filter(|(name, _)| name.ends_with(".html")) {
        let mut html = str::from_utf8(page)?.to_owned();
        for name in &pinned {
            html = html.replace(&format!("=\"{name}\""), &format!("=\"{name}?release={release}\""));
        }
        *page = html.into_bytes();
    }
    Ok(())
}
