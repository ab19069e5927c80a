//! The pictures and statuses of accounts, and the previews of photos, over HTTP.

use std::fs;

use base64ct::{Base64, Encoding as _};
use drill::Cluster;
use sha2::{Digest as _, Sha256};

use crate::messaging::web::{basic, http, web};
use crate::storage::forgetting::{await_all_forgotten, files_with};
use crate::support::harness::{says, together, with_web_ports};
use crate::support::person::{Person, matches};

const PICTURE_BYTES_MAX: usize = 64 << 10;

fn ask(cluster: &Cluster, at: u16, name: &str, request: &str, body: &[u8]) -> http::Response<Vec<u8>> {
    let login = if name.is_empty() { String::new() } else { basic(&format!("{name}:")) };
    http::try_send(web(cluster, at), request, &login, body).expect("it serves")
}

fn jpeg(bytes: usize) -> Vec<u8> {
    Vec::from_iter([0xff, 0xd8, 0xff].into_iter().chain(b"a face".iter().copied().cycle()).take(bytes))
}

fn checksum(content: &[u8]) -> String {
    format!("{:08x}", crc32fast::hash(content))
}

/// Puts a preview at the start of a JPEG file. Release 0.10.0 wrote no checksum.
fn with_preview(content: &[u8], checksum: &str, preview: &[u8]) -> Vec<u8> {
    let segment = [b"Plainsong preview\0", checksum.as_bytes(), preview].concat();
    let length = u16::try_from(2 + segment.len()).expect("it fits").to_be_bytes();
    [&content[..2], b"\xff\xef", &length, &segment, &content[2..]].concat()
}

#[test]
fn only_its_owner_changes_a_picture_and_every_replica_shows_it_after_a_login() {
    let _turn = together();
    let cluster = with_web_ports("");
    let _people = ["ann", "bob"].map(|name| Person::new(&cluster, 1, name));
    let picture = jpeg(PICTURE_BYTES_MAX);
    for (name, request, body, status) in [
        ("bob", "GET /users/ann/picture", &b""[..], 404),
        ("bob", "GET /users/nobody/picture", b"", 404),
        ("", "PUT /users/ann/picture", &picture, 401),
        ("bob", "PUT /users/ann/picture", &picture, 403),
        ("ann", "PUT /users/ann/picture", &jpeg(PICTURE_BYTES_MAX + 1), 413),
        ("ann", "PUT /users/ann/picture", b"GIF89a", 400),
        ("ann", "PUT /users/ann/picture", b"", 400),
        ("ann", "PUT /users/Ann/picture", &picture, 200),
        ("bob", "DELETE /users/ann/picture", b"", 403),
        ("", "GET /users/ann/picture", b"", 401),
        ("bob", "PUT /users/bob/picture", &jpeg(9), 200),
        ("bob", "DELETE /users/bob/picture", b"", 200),
        ("ann", "GET /users/bob/picture", b"", 404),
    ] {
        assert_eq!(ask(&cluster, 2, name, request, body).0, status, "{request} by {name:?}");
    }
    for id in cluster.ids() {
        let (status, head, body) = ask(&cluster, id, "bob", "GET /users/ann/picture", b"");
        assert!(status == 200 && body == picture, "{head}");
        assert!(["content-type: image/jpeg", "no-store", "sandbox"].iter().all(|part| head.contains(part)), "{head}");
    }
}

#[test]
#[ignore = "slow"]
fn a_picture_and_a_status_are_listed_exported_and_forgotten_with_the_account() {
    let _turn = together();
    let cluster = with_web_ports("");
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| Person::new(&cluster, 1, name));
    let picture = jpeg(PICTURE_BYTES_MAX);
    assert_eq!(ask(&cluster, 2, "ann", "PUT /users/ann/picture", &picture).0, 200);
    ann.expect("profile|status|1h|at the dentist", "ok|profile|status");
    let hash_line = format!("picture|ann|{}", chat::Hex(&Sha256::digest(&picture)));
    let seen = bob.reply_to("whois|ann|bob").data;
    assert!(seen.len() == 4 && seen[1] == hash_line && matches("status|ann|*|at the dentist", &seen[2]), "{seen:?}");
    assert_eq!(bob.reply_to("people|ann").data[1..], [hash_line]);

    let export = cluster.dir().join("ann.zip");
    says(&cluster, 0, &["export", "-i", "1", "--account", "ann", "--to", export.to_str().expect("a path")]);
    assert!(memchr::memmem::find(&fs::read(export).expect("it is there"), &picture).is_some());

    let stored = [Base64::encode_string(&picture[..300]), "at the dentist".to_owned()];
    assert!(stored.iter().all(|text| !files_with(&cluster.data_dir(1), text).is_empty()));
    ann.expect("delete", "ok|delete|*");
    assert_eq!(ask(&cluster, 3, "bob", "GET /users/ann/picture", b"").0, 404);
    says(&cluster, 0, &["forget"]);
    await_all_forgotten(&cluster);
    for (id, text) in cluster.ids().into_iter().flat_map(|id| stored.iter().map(move |text| (id, text))) {
        assert_eq!(files_with(&cluster.data_dir(id), text), [""; 0]);
    }
}

#[test]
#[ignore = "slow"]
fn a_preview_is_served_to_the_readers_of_its_file_for_as_long_as_that_exists() {
    let _turn = together();
    let cluster = with_web_ports("");
    let [mut ann, _bob, _eve] = ["ann", "bob", "eve"].map(|name| Person::new(&cluster, 1, name));
    let preview = jpeg(40 << 10);
    let content = [&b"\xff\xd8\xff\xda"[..], &[7; 200_000]].concat();
    let photo = with_preview(&content, &checksum(&content), &preview);
    let other = jpeg(200_000);
    for (file, small, large) in [(&photo, &preview, &content), (&other, &other, &other)] {
        let (_, _, line) = ask(&cluster, 1, "ann", "POST /users/bob?file=a.jpg", file);
        let id = String::from_utf8_lossy(&line).split('|').nth(3).expect("an id").to_owned();
        let request = format!("GET /files/{id}?preview");
        let (_, head, body) = ask(&cluster, 2, "bob", &request, b"");
        assert!(body == *small && head.contains("no-store"), "{head}");
        assert!(ask(&cluster, 2, "bob", &format!("GET /files/{id}"), b"").2 == *large);
        assert_eq!(["eve", ""].map(|name| ask(&cluster, 2, name, &request, b"").0), [404, 401]);
        ann.expect(&format!("unsend|{id}"), "ok|*");
        assert_eq!(ask(&cluster, 2, "bob", &request, b"").0, 404);
    }
}

#[test]
#[ignore = "slow"]
fn the_preview_of_another_picture_is_in_no_download_and_no_export() {
    let _turn = together();
    let cluster = with_web_ports("");
    let _people = ["ann", "bob"].map(|name| Person::new(&cluster, 1, name));
    let secret = b"\xff\xd8\xff what was blacked out";
    let edited = [&b"\xff\xd8\xff\xda"[..], &[7; 100_000]].concat();
    // An editor has put more than one chunk of notes before the preview.
    let notes = [&b"\xff\xd8\xff\xe1\xff\xff"[..], &vec![1; 0xfffd]].concat();
    let behind_notes = |file: &[u8]| [&notes, &file[2..]].concat();
    let without_checksum = with_preview(&edited, "", secret);
    for (sent, content) in [
        (with_preview(&edited, &checksum(b"the photo before"), secret), edited.clone()),
        (behind_notes(&without_checksum), behind_notes(&edited)),
        (without_checksum, edited.clone()),
    ] {
        let (_, _, line) = ask(&cluster, 1, "ann", "POST /users/bob?file=a.jpg", &sent);
        let id = String::from_utf8_lossy(&line).split('|').nth(3).expect("an id").to_owned();
        for (query, range) in [("", ""), ("?preview", ""), ("", "Range: bytes=0-99\r\n")] {
            let headers = basic("bob:") + range;
            let (status, head, body) =
                http::try_send(web(&cluster, 2), &format!("GET /files/{id}{query}"), &headers, b"").expect("it serves");
            assert!(status == 200 && body == content, "{head}");
            assert!(head.contains(&format!("content-length: {}\r\n", content.len())), "{head}");
        }
    }

    let face = &edited[..999];
    assert_eq!(ask(&cluster, 1, "ann", "PUT /users/ann/picture", &with_preview(face, "", secret)).0, 200);
    assert_eq!(ask(&cluster, 2, "bob", "GET /users/ann/picture", b"").2, face);
    let hash_line = format!("picture|ann|{}", chat::Hex(&Sha256::digest(face)));
    assert!(Person::new(&cluster, 1, "cyd").reply_to("whois|ann").data.contains(&hash_line));

    let export = cluster.dir().join("team.zip");
    says(&cluster, 0, &["export", "-i", "1", "--to", export.to_str().expect("a path")]);
    let export = fs::read(export).expect("it is there");
    assert_eq!(memchr::memmem::find_iter(&export, &edited[2..]).count(), 3);
    assert_eq!(memchr::memmem::find(&export, secret), None);
}
