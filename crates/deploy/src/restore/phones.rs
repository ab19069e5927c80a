//! Finds the phones in a restored state that the present config would not ring.

use chat::pager::{ContactMethod, NtfyServer};
use chat::{Storage, comma_separated};
use plainsong_server::config::Config;

/// Returns a warning for each service whose phones need a new test. `saved` is the config in the backup, if it has one.
pub(super) fn warnings<S: Storage>(
    state: &S,
    saved: Option<&Config>,
    config: &Config,
) -> Result<Vec<String>, S::Error> {
    let url = |config: &Config, method| {
        config.oncall.services().into_iter().find(|service| service.method == method).map(|service| service.public_url)
    };
    let server = |config| url(config, ContactMethod::Ntfy).map(|url| NtfyServer::at(&url));
    let mut servers = state.ntfy_servers()?.0;
    if servers.is_empty() {
        // Release 0.6.0 has not noted its server.
        servers.extend(saved.or(Some(config)).and_then(server).map(|server| (0, server)));
    }
    let mut names = Vec::new();
    state.names(None, &mut |name| {
        names.push(name.clone());
        true
    })?;
    let mut phones = Vec::new();
    for name in &names {
        let Some(account) = state.account_id(name)? else { continue };
        if !state.is_suspended(account)? {
            phones.extend(state.contacts(account)?.phones().map(|phone| (name, phone.method, phone.proven_at())));
        }
    }
    let mut warnings = Vec::new();
    for method in [ContactMethod::Ntfy, ContactMethod::Pushover] {
        let has_moved = |proven_at| match method {
            ContactMethod::Ntfy => {
                let then = servers.iter().rfind(|(since, _)| *since <= proven_at).map(|(_, then)| *then);
                let by_both = config.oncall.ntfy().map(|ntfy| NtfyServer::at_both(&ntfy.public_url, &ntfy.url));
                then != server(config) && then != by_both
            }
            _ => saved.is_some_and(|saved| url(saved, method) != url(config, method)),
        };
        let is_set = url(config, method).is_some();
        let affected = phones.iter().filter(|(_, of, proven_at)| *of == method && (!is_set || has_moved(*proven_at)));
        let people = comma_separated(affected.map(|(name, ..)| name));
        let why = if is_set {
            format!(
                "they were set up with another server than `oncall.{method}.url`; correct it, or have them set up again"
            )
        } else {
            format!("this config has no `oncall.{method}`")
        };
        warnings.extend(
            (!people.is_empty()).then(|| format!("the {} phones of {people} need a new test: {why}", method.title())),
        );
    }
    Ok(warnings)
}

#[cfg(test)]
mod tests {
    use chat::pager::{Contact, Contacts, NtfyServers};
    use chat::prelude::*;
    use chat::{Account, AccountId, Name};
    use plainsong_testkit::MapStorage;

    use super::*;
    use plainsong_command::settings_diff::parse_unchecked;

    #[test]
    fn a_phone_is_named_unless_the_config_has_the_server_with_which_it_was_set_up() {
        let mut state = MapStorage::default();
        for (id, name) in [(5, "anna"), (20, "bob")] {
            let account = Account { id: AccountId(id), name: Name::from_stored(name), password: None };
            let phone = Contact::from_stored(&format!("ntfy:{id}:active:0:0:topic")).expect("a contact");
            state.insert_account(&account).expect("stored");
            state.set_contacts(account.id, &Contacts { list: vec![phone], tests: Vec::new() }).expect("stored");
        }
        let config = |text: &str| parse_unchecked(text).expect("a config");
        let [old, new] = ["old", "new"].map(|name| config(&format!("oncall: {{ ntfy: {{ url: 'https://{name}' }} }}")));
        let people = |state: &MapStorage, now| {
            let found = warnings(state, Some(&new), now).expect("read").concat();
            found.trim_start_matches("the ntfy phones of ").split(" need a new test").next().map(str::to_owned)
        };
        assert_eq!([&new, &old].map(|now| people(&state, now).expect("text")), ["", "anna, bob"]);
        let servers = [(0, "https://old"), (10, "https://new")].map(|(since, url)| (since, NtfyServer::at(url)));
        state.set_ntfy_servers(&NtfyServers(servers.into())).expect("stored");
        let without = config("{}");
        assert_eq!([&new, &old, &without].map(|now| people(&state, now).expect("text")), ["anna", "bob", "anna, bob"]);
        let servers = ["https://new", "http://inner"].map(|url| NtfyServer::at_both("https://new", url));
        state.set_ntfy_servers(&NtfyServers(vec![(0, servers[1]), (10, servers[0])])).expect("stored");
        assert_eq!(people(&state, &new).expect("text"), "anna");
    }
}
