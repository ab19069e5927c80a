//! Admins, and the links that they create.

mod leavers;
mod links;
mod outsiders;
mod recovery;
mod roles;
mod safeguards;

use drill::Cluster;

use crate::access::accounts::{done, operator};
use crate::support::person::Person;

/// The password of every account that these tests create.
const PASSWORD: &str = "correct horse";

/// Lets the operator create an admin, and logs in to it with its password.
fn create_admin(cluster: &Cluster, name: &str) -> Person {
    done(&operator(cluster, &["create", name, "--admin"], PASSWORD));
    log_in(cluster, name, PASSWORD)
}

fn log_in(cluster: &Cluster, name: &str, secret: &str) -> Person {
    let mut person = Person::at(cluster, 1);
    person.expect(&format!("login|{name}|{secret}"), "ok|login|*");
    person
}

/// Asks for a link with this request, and returns its id and its token.
#[track_caller]
fn create_link(admin: &mut Person, request: &str) -> (String, String) {
    let answer = admin.insists(request);
    match answer.split('|').collect::<Vec<_>>()[..] {
        ["ok", "admin", _, id, token] => (id.to_owned(), token.to_owned()),
        _ => panic!("{request:?} was answered {answer:?}"),
    }
}

fn create_ticket(person: &mut Person) -> String {
    person.insists("ticket").replace("ok|ticket|", "")
}
