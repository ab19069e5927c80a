//! Amazon SNS, with the alarms of CloudWatch and the events of EventBridge.

use chat::Reading;
use serde_json::{Value, json};

use crate::http::hooks::rules::Condition::{Has, HasNoItems, Is};
use crate::http::hooks::rules::{ALERT, Rule, Times};

const CLOUDWATCH: Rule = Rule {
    when: &[Has("/Alarm/AlarmArn")],
    // An alarm over several time series notifies for each of them.
    id: &["/Alarm/AlarmArn", "/Alarm/AlarmContributorId"],
    state: "/Alarm/NewStateValue",
    firing: &["ALARM"],
    resolved: &["OK"],
    previous_state: "/Alarm/OldStateValue",
    times: Times::Change("/Alarm/StateChangeTime"),
    title: &["/Alarm/AlarmName", "/Subject"],
    description: &["/Alarm/AlarmDescription", "/Alarm/NewStateReason"],
    notes: &[(HasNoItems("/Alarm/OKActions"), "This alarm has no action for the state OK, so no recovery will come.")],
    labels: &[
        ("", "/Alarm/AlarmContributorAttributes"),
        ("", "/Alarm/Trigger/Dimensions"),
        ("region", "/Alarm/Region"),
        ("account", "/Alarm/AWSAccountId"),
    ],
    ..ALERT
};

/// No rule shows `UnsubscribeURL` or a subscription's ARN, with which anyone could end the subscription.
pub const RULES: &[Rule] = &[
    Rule {
        when: &[Is("/Type", "SubscriptionConfirmation"), Has("/SubscribeURL")],
        reading: Reading::Confirmation,
        heading: "Amazon SNS sends nothing to this subscription until you open its link.",
        labels: &[("topic", "/TopicArn")],
        link: "/SubscribeURL",
        occurrence: &["/MessageId"],
        ..ALERT
    },
    Rule {
        when: &[Is("/Type", "UnsubscribeConfirmation")],
        reading: Reading::Message,
        heading: "A subscription at Amazon SNS has ended, so its alarms no longer arrive. To restore it, open its link.",
        labels: &[("topic", "/TopicArn")],
        link: "/SubscribeURL",
        occurrence: &["/MessageId"],
        ..ALERT
    },
    CLOUDWATCH,
    Rule {
        when: &[Has("/Alarm/AlarmName"), Has("/Alarm/NewStateValue")],
        id: &["/Alarm/AWSAccountId", "/Alarm/Region", "/Alarm/AlarmName"],
        ..CLOUDWATCH
    },
    Rule {
        when: &[Is("/Type", "Notification")],
        id: &["/MessageId"],
        occurrence: &["/MessageId"],
        title: &["/Subject", "/Alarm/detail-type"],
        description: &["/Message"],
        labels: &[("topic", "/TopicArn")],
        ..ALERT
    },
];

/// Adds the object `Alarm` to an envelope of SNS, whose `Message` is JSON inside a string. A raw message has no envelope.
pub fn prepare(mut body: Value) -> Value {
    let Some(message) = body["Message"].as_str() else {
        return if body["AlarmName"].is_string() { json!({ "Alarm": body }) } else { body };
    };
    body["Alarm"] = serde_json::from_str(message).unwrap_or_default();
    body
}
