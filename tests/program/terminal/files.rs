//! Files that are sent and saved in a terminal.

use std::fs;

use super::{client_at, cluster};

#[test]
#[ignore = "slow"]
fn one_user_sends_a_file_and_another_saves_it() {
    let cluster = cluster();
    let mut alice = client_at(&cluster, 1, "alice");
    let mut bob = client_at(&cluster, 2, "bob");
    for (one, other) in [(&mut alice, "bob"), (&mut bob, "alice")] {
        one.type_in(&format!("/to {other}\r"));
        one.expect(&format!(" to {other}> "));
        fs::write(one.folder().join("the load.gif"), format!("GIF89a for {other}")).expect("written");
    }
    alice.type_in("/file the load.gif since noon\r");
    bob.expect("alice: since noon");
    bob.expect("the load.gif, 14 bytes");
    let shown = bob.everything();
    let id: String = shown.rsplit_once("file ").expect("its id").1.chars().take_while(char::is_ascii_digit).collect();
    bob.type_in(&format!("/save {id}\r"));
    bob.expect("saved: the load (2).gif");
    assert_eq!(fs::read(bob.folder().join("the load (2).gif")).expect("it is there"), b"GIF89a for bob");
    alice.type_in("/save 1\r");
    alice.expect("cannot save file 1: no message that you can read has this id and a file");
    // A file that was begun is finished.
    bob.type_in("/file 'the load.gif'\r");
    bob.expect("sending the load.gif to alice");
    bob.type_in("/quit\r");
    assert_eq!(bob.end(), 0);
    alice.expect("the load.gif, 16 bytes");
}
