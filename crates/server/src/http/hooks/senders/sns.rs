//! Amazon SNS, with the alarms of CloudWatch and the events of EventBridge.

use chat::Reading;
use serde_json::Value;

use crate::http::hooks::rules::Condition::{Has, HasNoItems, Is};
use crate::http::hooks::rules::{ALERT, Rule, Times};
use crate::http::hooks::size::has_too_many_values;

const CLOUDWATCH: Rule = Rule {
    when: &[Has("/Content/AlarmArn")],
    // An alarm over several time series notifies for each of them.
    id: &["/Content/AlarmArn", "/Content/AlarmContributorId"],
    state: "/Content/NewStateValue",
    firing: &["ALARM"],
    resolved: &["OK"],
    previous_state: "/Content/OldStateValue",
    times: Times::Change("/Content/StateChangeTime"),
    title: &["/Content/AlarmName", "/Subject"],
    description: &["/Content/AlarmDescription", "/Content/NewStateReason"],
    notes: &[(
        HasNoItems("/Content/OKActions"),
        "This alarm has no action for the state OK, so no recovery will come.",
    )],
    labels: &[
        ("", "/Content/AlarmContributorAttributes"),
        ("", "/Content/Trigger/Dimensions"),
        ("region", "/Content/Region"),
        ("account", "/Content/AWSAccountId"),
    ],
    ..ALERT
};

const NOTIFICATION: Rule = Rule {
    when: &[Is("/Type", "Notification")],
    id: &["/MessageId"],
    occurrence: &["/MessageId"],
    title: &["/Subject"],
    description: &["/Message"],
    labels: &[("topic", "/TopicArn")],
    ..ALERT
};

/// Any event of EventBridge.
const EVENT: Rule = Rule {
    when: &[Has("/Content/detail-type")],
    id: &["/MessageId"],
    occurrence: &["/MessageId", "/Content/id"],
    title: &["/Subject", "/Content/detail-type"],
    details: "/Content/detail",
    labels: &[("resources", "/Content/resources"), ("region", "/Content/region"), ("account", "/Content/account")],
    ..ALERT
};

const HEALTH: Rule = Rule {
    when: &[Is("/Content/source", "aws.health"), Has("/Content/detail/eventArn")],
    id: &["/Content/detail/eventArn", "/Content/detail/affectedAccount"],
    state: "/Content/detail/statusCode",
    firing: &["open"],
    resolved: &["closed"],
    times: Times::Change("/Content/time"),
    title: &["/Content/detail/eventTypeCode", "/Content/detail-type"],
    description: &["/Content/detail/eventDescription/0/latestDescription"],
    labels: EVENT.labels,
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
        when: &[Has("/Content/AlarmName"), Has("/Content/NewStateValue")],
        id: &["/Content/AWSAccountId", "/Content/Region", "/Content/AlarmName"],
        ..CLOUDWATCH
    },
    // This repeats the alarm's state, which has not changed.
    Rule {
        when: &[Is("/Content/detail-type", "CloudWatch Alarm Configuration Change")],
        reading: Reading::Message,
        heading: "The configuration of an alarm has changed: ",
        title: &["/Content/detail/alarmName"],
        details: "",
        labels: &[
            ("operation", "/Content/detail/operation"),
            ("region", "/Content/region"),
            ("account", "/Content/account"),
        ],
        ..EVENT
    },
    // An alarm through EventBridge has the same id as a direct one.
    Rule {
        when: &[Has("/Content/detail/alarmName"), Has("/Content/detail/state/value"), Has("/Content/resources/0")],
        id: &["/Content/resources/0", "/Content/detail/alarmContributor/id"],
        state: "/Content/detail/state/value",
        previous_state: "/Content/detail/previousState/value",
        times: Times::Change("/Content/detail/state/timestamp"),
        title: &["/Content/detail/alarmName"],
        description: &["/Content/detail/configuration/description", "/Content/detail/state/reason"],
        labels: &[
            ("", "/Content/detail/alarmContributor/attributes"),
            ("", "/Content/detail/configuration/metrics/0/metricStat/metric/dimensions"),
            ("region", "/Content/region"),
            ("account", "/Content/account"),
        ],
        ..CLOUDWATCH
    },
    Rule {
        when: &[Is("/Content/source", "aws.health"), Is("/Content/detail/statusCode", "upcoming")],
        reading: Reading::Message,
        ..HEALTH
    },
    HEALTH,
    EVENT,
    Rule {
        when: &[Is("/Type", "Notification"), Has("/Content")],
        description: &[],
        details: "/Content",
        ..NOTIFICATION
    },
    NOTIFICATION,
];

/// Adds the object `Content` to an envelope, if its `Message` is JSON inside a string. A raw message has no envelope.
pub fn prepare(mut body: Value) -> Value {
    if !body["Message"].is_string() && !body["Type"].is_string() {
        return Value::from_iter([("Content", body)]);
    }
    body["Content"] = body["Message"]
        .as_str()
        .filter(|message| !has_too_many_values(message))
        .and_then(|message| serde_json::from_str(message).ok())
        .map_or(Value::Null, Value::Object);
    body
}
