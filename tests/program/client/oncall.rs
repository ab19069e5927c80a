//! The library's shorthands for on-call paging, against a real replica.

use drill::{Cluster, ClusterOptions, Host};
use plainsong_client::{AckExpiry, Client, ClientOptions, Event, FinalLine, PageOutcome, RequestError};

use super::fake::next;

fn line(result: Result<FinalLine, RequestError>) -> String {
    result.expect("the client lives").to_string()
}

#[tokio::test]
async fn each_shorthand_sends_the_form_of_the_request_that_it_names() {
    let options = ClusterOptions { replicas: 1, extra: String::new() };
    let program = env!("CARGO_BIN_EXE_plainsong").as_ref();
    let cluster = Cluster::start_on(program, &options, &Host::loopback(1), |_| Ok(())).expect("a replica starts");
    let options = ClientOptions::new(vec![cluster.address(1).to_string()]);
    let (client, mut events) = Client::connect(options).await.expect("it answers");
    assert_eq!(line(client.create("anna", None).await), "ok|create|anna");
    assert_eq!(line(client.join("#ops").await), "ok|join|#ops|1");

    assert_eq!(line(client.add_override("#ops", "anna", None, "8h").await), "ok|override|#ops");
    assert!(client.oncall("#ops").await.expect("a reply").data.contains(&"oncall|anna|0".to_owned()));
    let trigger = async |dedup| {
        let last = client.trigger("#ops", None, Some(dedup), "disk 3 | full").await.expect("a reply");
        last.triggered().unwrap_or_else(|| panic!("{last}"))
    };
    let first = trigger("db1").await;
    let paged = loop {
        if let Event::Happened(event) = next(&mut events).await
            && event.what != "mentioned"
        {
            break event;
        }
    };
    assert_eq!((paged.what.as_str(), paged.by.as_str(), paged.incident()), ("paged", "anna", Some(first.id)));
    let repeat = trigger("db1").await;
    assert_eq!((first.is_new, repeat.is_new, repeat.id), (true, false, first.id));
    let second = trigger("db2").await;

    assert!(line(client.acknowledge_by_dedup("#ops", "").await).starts_with("err|BAD_REQUEST|"));
    assert_eq!(line(client.acknowledge_by_dedup("#ops", "db1").await), "ok|acknowledge|1");
    let listed = client.incidents(Some("#ops")).await.expect("a reply");
    let states: Vec<_> = listed.incidents().map(|incident| (incident.id, incident.is_acknowledged)).collect();
    assert_eq!(states, [(first.id, true), (second.id, false)]);
    let listed = client.incidents_with_details(None).await.expect("a reply");
    let (_, details) = listed.incidents_with_details().next().expect("it is listed");
    assert!(matches!(details.ack_expiry, Some(AckExpiry::At(until)) if until > first.time), "{details:?}");
    assert_eq!(details.last_page.map(|result| result.outcome), Some(PageOutcome::Unreachable));
    assert_eq!(line(client.escalate(first.id).await), "ok|escalate|1");
    assert_eq!(line(client.acknowledge_all("#ops").await), "ok|acknowledge|2");
    assert_eq!(line(client.acknowledge(first.id, Some("2h")).await), "ok|acknowledge|1");
    assert_eq!(line(client.resolve(first.id).await), "ok|resolve|1");
    assert_eq!(line(client.resolve_by_dedup("#ops", "db2").await), "ok|resolve|1");
    assert_eq!(line(client.remove_overrides("#ops", "anna").await), "ok|override|#ops");
    assert_eq!(client.oncall("#ops").await.expect("a reply").data, ["rotation||||5m|1h"]);

    assert_eq!(line(client.report_heartbeat("#ops", "backup", Some("2h")).await), "ok|heartbeat|#ops|1");
    assert_eq!(line(client.fail_heartbeat("#ops", "backup", "no space").await), "ok|heartbeat|#ops|1");
    let watched = client.heartbeats("#ops").await.expect("a reply").data;
    assert!(watched[0].starts_with("heartbeat|backup|2h|") && watched[0].ends_with("|down"), "{watched:?}");
    let listed = client.incidents(None).await.expect("a reply");
    assert_eq!(
        listed.incidents().map(|incident| incident.text).collect::<Vec<_>>(),
        ["heartbeat backup failed: no space"]
    );
    assert_eq!(line(client.remove_heartbeat("#ops", "backup").await), "ok|heartbeat|#ops|0");
}
