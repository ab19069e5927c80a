//! The page: its files, which are part of the program, and its content security policy.

use std::sync::LazyLock;

use bytes::Bytes;

/// One file of the page.
#[derive(Debug, PartialEq, Eq)]
pub struct File {
    /// As in the folder `page`.
    pub name: &'static str,
    /// What a browser gets.
    pub bytes: Bytes,
}

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("page/", $name)))),*] };
}

/// All of them. The first is the page itself.
static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let served = |&(name, text): &(&'static str, &'static str)| {
        let bytes = if name.ends_with(".js") { uncommented(text).into() } else { text.into() };
        File { name, bytes }
    };
    SOURCES.iter().map(served).collect()
});

const SOURCES: &[(&str, &str)] = files! {
    "index.html" "about.js" "alerts.js" "chats.js" "dom.js" "ending.js" "files.js" "keep.js" "last.js" "left.js"
    "link.js" "log.js" "login.js" "logs.js" "main.js" "marks.js" "names.js" "notes.js" "order.js" "out.html" "out.js"
    "outbox.js" "panels.js" "presence.js" "requests.js" "search.js" "sha256.js" "side.js" "style.css" "talk.js"
    "text.js" "tools.js" "wire.js" "worker.js" "write.js"
};

/// A script without the lines that only explain it, which are a quarter of its bytes. The others keep their numbers.
fn uncommented(script: &str) -> String {
    let mut is_inside = false;
    let code = script.lines().map(|line| {
        let text = line.trim();
        let is_comment = is_inside || text.starts_with("//") || text.starts_with("/*");
        is_inside = (is_inside || text.starts_with("/*")) && !text.contains("*/");
        if is_comment { "" } else { line }
    });
    code.flat_map(|line| [line, "\n"]).collect()
}

/// The file at a path.
pub fn file(path: &str) -> Option<&'static File> {
    match path.strip_prefix('/')? {
        "" => FILES.first(),
        name => FILES.iter().find(|file| file.name == name),
    }
}

impl File {
    /// Its media type.
    pub fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            _ => "application/octet-stream",
        }
    }
}

/// The Content-Security-Policy of the page. It may connect only to the replicas with these `web_url`s. Only they may show it in a
/// frame, and it only them: a person who signs out at one is signed out at all.
pub fn policy<'a>(urls: impl Iterator<Item = &'a str>) -> String {
    let urls: Vec<_> = urls.filter(|url| super::origins::is_site(url)).map(|url| url.trim_end_matches('/')).collect();
    // Browsers do not agree on whether one scheme covers the other.
    let sockets: String = urls.iter().map(|url| format!(" ws{}", url.trim_start_matches("http"))).collect();
    let pages: String = urls.iter().map(|url| format!(" {url}")).collect();
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src data: blob:; base-uri 'none'; form-action 'none'; \
         frame-src 'self'{pages}; frame-ancestors 'self'{pages}; connect-src 'self'{pages}{sockets}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_folder_is_served_and_they_are_small() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/web/page");
        let there = std::fs::read_dir(folder).expect("the folder is there").flatten();
        for name in there.filter_map(|file| file.file_name().into_string().ok()) {
            assert!(file(&format!("/{name}")).is_some(), "{name} is not in FILES");
        }
        let bytes: usize = FILES.iter().map(|file| file.bytes.len()).sum();
        assert!(bytes < 150_000, "{bytes} bytes: the page has less than 150 KB");
    }

    #[test]
    fn a_browser_gets_no_comments_and_the_right_numbers_of_lines() {
        let script =
            "// @ts-check\n\n/** A\n * b */\nlet a = 1; // one\n  /** @type {string} */\n  let b = 'http://x';\n";
        assert_eq!(uncommented(script), "\n\n\n\nlet a = 1; // one\n\n  let b = 'http://x';\n");
        for (name, script) in SOURCES {
            let is_code_behind = |line: &str| line.trim_start().starts_with("/*") && !line.trim_end().ends_with("*/");
            assert!(
                !script.lines().any(|line| line.contains("*/") && is_code_behind(line)),
                "{name}: code behind a comment"
            );
        }
    }

    #[test]
    fn the_page_may_speak_to_the_replicas_only() {
        let urls = ["http://127.0.0.1:8001", "https://chat.example", "http://x; script-src *"];
        let policy = policy(urls.into_iter());
        assert!(policy.contains("frame-ancestors 'self' http://127.0.0.1:8001 https://chat.example; "), "{policy}");
        assert!(
            policy.ends_with(
                "connect-src 'self' http://127.0.0.1:8001 https://chat.example ws://127.0.0.1:8001 wss://chat.example"
            ),
            "{policy}"
        );
    }
}
