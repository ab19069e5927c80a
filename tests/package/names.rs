//! The statically linked program resolves host names even where the C library's files are missing.

use std::net::{Ipv4Addr, UdpSocket};
use std::process::Command;

use crate::PATIENCE;
use crate::network::enclosed;
use crate::program::static_program;

/// What the resolver asks for at most: each of two addresses, some times.
const QUESTIONS_MAX: usize = 16;
/// The length of the head of a message.
const HEAD: usize = 12;
const A: u8 = 1;

#[test]
#[ignore = "needs root"]
fn the_program_resolves_names_in_an_empty_root() {
    let root = tempfile::tempdir().expect("a temporary folder");
    std::fs::copy(static_program(), root.path().join("plainsong")).expect("copied");
    std::fs::create_dir(root.path().join("etc")).expect("made");
    std::fs::write(root.path().join("etc/resolv.conf"), "nameserver 127.0.0.1\n").expect("written");
    // Its plugins are for the C library of a machine, and must not be loaded.
    std::fs::write(root.path().join("etc/nsswitch.conf"), "hosts: myhostname\n").expect("written");
    enclosed(|| {
        let server = UdpSocket::bind((Ipv4Addr::LOCALHOST, 53)).expect("all ports are free");
        let mut status = Command::new("chroot");
        // Nothing listens there.
        status.arg(root.path()).args(["/plainsong", "status", "--server", "chat.example:5001"]);
        std::thread::scope(|scope| {
            scope.spawn(|| answer(&server));
            let output = status.output().expect("chroot runs");
            let sender = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
            sender.send_to(b"", (Ipv4Addr::LOCALHOST, 53)).expect("sent");
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(said.contains("chat.example:5001: Connection refused"), "{said}");
        });
    });
}

/// A name server for which every name is this host. It ends with an empty packet.
fn answer(server: &UdpSocket) {
    server.set_read_timeout(Some(PATIENCE)).expect("not zero");
    let mut packet = [0; 512];
    for _ in 0..QUESTIONS_MAX {
        let Ok((length @ 1.., from)) = crate::uninterrupted(|| server.recv_from(&mut packet)) else { return };
        let name = packet[HEAD..].iter().position(|byte| *byte == 0).expect("a name ends");
        let end = HEAD + name + 5;
        let is_a = packet[end - 3] == A;
        let mut reply = packet[..end.min(length)].to_vec();
        // A reply without error, to one question, with one answer or none.
        reply[2..HEAD].copy_from_slice(&[0x81, 0x80, 0, 1, 0, is_a.into(), 0, 0, 0, 0]);
        if is_a {
            // The name of the question, A, IN, for 60 s, four bytes.
            reply.extend([0xc0, 12, 0, A, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1]);
        }
        server.send_to(&reply, from).expect("sent");
    }
}
