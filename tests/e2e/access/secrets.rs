//! The file with the cluster's secret, as editors save it: with a byte order mark, or with white space at its end.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;

use drill::{Cluster, ClusterOptions, wait_until};

use crate::support::harness::{PATIENCE, binary, together};

const PLAIN: &str = "0123456789abcdef0123456789abcdef\n";
const WITH_MARK: &str = "\u{feff}0123456789abcdef0123456789abcdef\r\n";
const WITH_SPACE: &str = "0123456789abcdef0123456789abcdef \n";

fn options() -> ClusterOptions {
    ClusterOptions { replicas: 3, extra: "secret_file: secret".to_owned() }
}

fn save(cluster: &Cluster, text: &str) {
    let file = cluster.dir().join("secret");
    fs::write(&file, text).expect("written");
    fs::set_permissions(file, fs::Permissions::from_mode(0o600)).expect("our own");
}

#[test]
#[ignore = "slow"]
fn hosts_whose_secret_files_look_the_same_found_a_cluster() {
    let _turn = together();
    let mut cluster = Cluster::prepare(binary(), &options()).expect("prepared");
    for (id, text) in (1..).zip([PLAIN, WITH_MARK, WITH_SPACE]) {
        save(&cluster, text);
        cluster.spawn(id).expect("it runs");
        // It opens its ports when it has read the file.
        let address = cluster.internal_address(id);
        let has_read = || TcpStream::connect(address).ok().map(drop);
        wait_until("a replica opens its ports", PATIENCE, has_read).expect("it does");
    }
    cluster.await_whole().expect("they are one cluster");
    let log = |id| fs::read_to_string(cluster.log_file(id)).expect("its log");
    assert!((1..=3).all(|id| !log(id).contains("the proof of `secret` is wrong")), "{}", cluster.log_tails());
}
