//! The package beside other programs of a host: needrestart, and a mail server.

use std::fs;
use std::process::Command;

use crate::debian::Root;
use crate::program::package;
use crate::run;

/// Runs a script on a host that has the package, and no network or processes but its own. They end with the script.
fn on_a_host(script: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let root = Root::new(folder.path());
    fs::copy(package(), root.at("plainsong.deb")).expect("copied");
    let begin = "ip link set lo up; dpkg --install /plainsong.deb >/dev/null";
    let mut host = Command::new("unshare");
    host.args(["--net", "--pid", "--fork", "--kill-child", "--mount", "--cgroup"]);
    host.arg(format!("--mount-proc={}", root.at("proc").display()));
    host.args(["timeout", "120", "chroot"]).arg(folder.path()).args(["sh", "-ec", &format!("{begin}\n{script}")]);
    run(host.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin"))
}

/// Ubuntu runs it like this after `apt install`. Two services run a program that was replaced.
#[test]
#[ignore = "needs root and mmdebstrap"]
fn needrestart_leaves_replicas_alone() {
    let script = r#"
        cat >/usr/bin/systemctl <<'END'
#!/bin/sh
case $* in
  *status*) for pid; do :; done; echo "* $(cat "/run/unit.$pid")" ;;
  *) echo "$@" >>/systemctl.log ;;
esac
END
        mkfifo /run/started /run/never
        for unit in plainsong@1 other; do
          cp /bin/dash /usr/bin/old
          # A child of process 1, without a terminal.
          setsid --fork /usr/bin/old -c 'echo $0.service >/run/unit.$$; echo >/run/started; read -r _ <>/run/never' $unit
          read -r _ </run/started
          rm /usr/bin/old
        done
        needrestart -l -r a -u NeedRestart::UI::stdio
        echo "asked: $(tail -n 1 /systemctl.log)"
    "#;
    let said = on_a_host(script);
    assert!(said.contains("plainsong@1.service"), "it has noticed the replica: {said}");
    assert!(said.contains("asked: restart other.service\n"), "{said}");
}

/// The script has the permissions of the service. Exim acts as a server that accepts only ASCII.
#[test]
#[ignore = "needs root and mmdebstrap"]
fn a_mail_about_a_name_with_an_umlaut_arrives_by_exim() {
    let script = r#"
        cat >/etc/exim4/exim4.conf <<'END'
primary_hostname = chat.example
local_interfaces = 127.0.0.1
host_lookup =
smtputf8_advertise_hosts =
accept_8bitmime = false
tls_advertise_hosts =
keep_environment =
acl_smtp_rcpt = accept
acl_smtp_data = accept verify = header_syntax
begin routers
all:
  driver = accept
  transport = file
begin transports
file:
  driver = appendfile
  file = /tmp/mailbox
  user = mail
END
        echo '127.0.0.1 localhost' >/etc/hosts
        echo 'bob bob@chat.example' >/etc/plainsong/mails
        chmod 1777 /tmp
        exim4 -bd
        until ss -ltn | grep -q ':25 '; do sleep 0.1; done
        FROM=chat@chat.example setpriv --reuid plainsong --regid plainsong --clear-groups --no-new-privs --bounding-set -all \
          /usr/share/doc/plainsong/examples/away-mail.sh bob 3 jürgen ann
        until [ -s /tmp/mailbox ] && [ ! -e /tmp/mailbox.lock ]; do sleep 0.1; done
        cat /tmp/mailbox
        echo decoded:
        sed '1,/^$/d' /tmp/mailbox | base64 -d
    "#;
    let said = on_a_host(script);
    let (mail, text) = said.split_once("decoded:\n").expect("the script prints this");
    assert!(mail.is_ascii() && mail.contains("\nTo: bob@chat.example\n"), "{mail}");
    assert!(mail.contains("\nMIME-Version: 1.0\n") && mail.contains("\nSubject: Plainsong: 3 unread\n"), "{mail}");
    assert!(text.starts_with("bob, 3 messages wait for you, from jürgen ann."), "{text}");
}
