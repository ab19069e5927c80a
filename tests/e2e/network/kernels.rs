//! Kernels that lack some of Linux's calls: a replica serves all the same, and warns once of what it cannot promise.

use std::fs;

use drill::{Cluster, ClusterOptions, Host, wait_until};

use crate::support::harness::{PATIENCE, binary, start, together};
use crate::support::person::Person;

const NO_AGE: &str = "cannot tell how long a request has waited";
const NO_ACKNOWLEDGEMENTS: &str = "cannot tell what a client has received";

/// Has the README's first chat, and checks that a message which was read does not come again.
fn chat(cluster: &Cluster) {
    let mut alice = Person::new(cluster, 1, "alice");
    let mut bob = Person::new(cluster, 1, "bob");
    bob.sends("alice", "hi");
    assert_eq!(alice.hears().text, "hi");
    let is_delivered = || (Person::back(cluster, 1, "alice").1 == 0).then_some(());
    wait_until("the message counts as delivered", PATIENCE, is_delivered).expect("it does not come again");
    alice.has_heard_nothing();
}

#[track_caller]
fn assert_warnings(cluster: &Cluster, expected: &[&str]) {
    let log = fs::read_to_string(cluster.log_file(1)).expect("it logs");
    let warnings = Vec::from_iter(log.lines().filter(|line| line.contains("WARN") && line.contains("this kernel")));
    assert_eq!(warnings.len(), expected.len(), "{log}");
    assert!(warnings.iter().zip(expected).all(|(line, words)| line.contains(words)), "{log}");
}

#[test]
fn only_macos_warns_of_stalls() {
    let _turn = together();
    let like_macos = ["env", "PLAINSONG_LIKE_MACOS=1"].map(str::to_owned).into();
    let hosts = [Host { enter: like_macos, ..Host::loopback(1).remove(0) }];
    let options = ClusterOptions { replicas: 1, ..ClusterOptions::default() };
    let cluster = Cluster::start_on(binary(), &options, &hosts, |_| Ok(())).expect("it starts");
    chat(&cluster);
    assert_warnings(&cluster, &[NO_AGE]);
    assert_warnings(&start(1, ""), if plainsong_platform::is_linux() { &[] } else { &[NO_AGE] });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn the_first_chat_works_if_seccomp_refuses_tcp_info_and_siocoutq() {
    let _turn = together();
    for (refused, warnings) in
        [(&[Call::TcpInfo, Call::SendQueue][..], &[NO_AGE, NO_ACKNOWLEDGEMENTS][..]), (&[Call::TcpInfo], &[NO_AGE])]
    {
        let cluster = with_refused(refused, || start(1, ""));
        chat(&cluster);
        assert_warnings(&cluster, warnings);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_replica_that_could_keep_no_connection_refuses_to_start() {
    let _turn = together();
    let options = ClusterOptions { replicas: 1, ..ClusterOptions::default() };
    let mut cluster = Cluster::prepare(binary(), &options).expect("a folder and ports");
    with_refused(&[Call::Keepalive], || cluster.spawn(1).expect("the program starts"));
    assert!(!cluster.await_end(1, PATIENCE).expect("it ends").success());
    assert!(cluster.log_tails().contains("this kernel refuses"), "{}", cluster.log_tails());
}

#[derive(Clone, Copy)]
enum Call {
    TcpInfo,
    SendQueue,
    Keepalive,
}

/// Runs `start` on a thread whose child processes cannot make these calls.
fn with_refused<T: Send>(calls: &[Call], start: impl FnOnce() -> T + Send) -> T {
    let run = || {
        calls.iter().for_each(|call| refuse(*call));
        start()
    };
    std::thread::scope(|scope| scope.spawn(run).join().expect("it starts"))
}

#[cfg(not(target_os = "linux"))]
fn refuse(_: Call) {
    panic!("only Linux has seccomp");
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "rustix does not wrap seccomp filters")]
fn refuse(call: Call) {
    use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, BPF_W};

    // The offsets in `seccomp_data` of the call's number, and of the low halves of its second and third argument.
    const OFFSETS: [u32; 3] = [0, 24, 32];
    let values: &[u32] = match call {
        Call::TcpInfo => &[libc::SYS_getsockopt as u32, libc::IPPROTO_TCP as u32, libc::TCP_INFO as u32],
        Call::SendQueue => &[libc::SYS_ioctl as u32, libc::TIOCOUTQ as u32],
        Call::Keepalive => &[libc::SYS_setsockopt as u32, libc::IPPROTO_TCP as u32, libc::TCP_KEEPINTVL as u32],
    };
    let step = |code: u32, k, jf| libc::sock_filter { code: code as u16, jt: 0, jf, k };
    let mut steps = Vec::new();
    for (index, (offset, value)) in OFFSETS.into_iter().zip(values).enumerate() {
        let steps_to_skip = 2 * (values.len() - index) - 1;
        steps.extend([step(BPF_LD | BPF_W | BPF_ABS, offset, 0), step(BPF_JMP | BPF_JEQ, *value, steps_to_skip as u8)]);
    }
    steps.push(step(BPF_RET, libc::SECCOMP_RET_ERRNO | libc::ENOPROTOOPT as u32, 0));
    steps.push(step(BPF_RET, libc::SECCOMP_RET_ALLOW, 0));
    let program = libc::sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
    rustix::thread::set_no_new_privs(true).expect("any thread may give up privileges");
    // SAFETY: the kernel copies the program during the call.
    let result = unsafe { libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const program) };
    assert_eq!(result, 0, "{}", std::io::Error::last_os_error());
}
