//! Tells the operator what happens if the exports of several periods are not imported in their order.

use plainsong_command::{Exit, Failure, output};
use plainsong_migration::import::{OutOfOrder, Report};

/// How many chats an error lists.
const CHATS_SHOWN: usize = 20;

/// Creates the error for an import that would append old messages to newer ones.
pub(super) fn refusal(report: &Report) -> Failure {
    let mut message =
        "the export has messages that are older than those already imported into their chats:\n".to_owned();
    for (chat, OutOfOrder { messages, oldest, imported_until }) in report.out_of_order.iter().take(CHATS_SHOWN) {
        message +=
            &format!("  {chat}: {messages}, the first from {oldest}; the chat is imported up to {imported_until}\n");
    }
    if report.out_of_order.len() > CHATS_SHOWN {
        message += &format!("  and {} more chats\n", report.out_of_order.len() - CHATS_SHOWN);
    }
    message += "they cannot be put in order: they would stand after the newer ones, and replies that are already imported would stay \
        outside their threads\n\
        import the oldest export first into a new cluster, or add --allow-out-of-order to accept that\n\
        nothing was imported";
    Failure::new(Exit::Failed, message)
}

/// Warns of replies that lose their threads, which an earlier period could still prevent.
pub(super) fn warn_of_missing_roots(report: &Report) {
    if report.replies_without_root > 0 {
        output::print_stderr(&format!(
            "warning: {} of the replies become ordinary messages, because their threads began outside this export and the earlier \
            imports; if you also want an earlier period, it must be imported first",
            report.replies_without_root
        ));
    }
}

/// Says how to get the messages that an earlier release has skipped.
pub(super) fn mention_skipped(report: &Report) {
    if let Some(count) = report.left_out.get(Report::SKIPPED_BEFORE) {
        output::print_stderr(&format!(
            "{count} of the messages have only a file that the export hides, and are older than those already imported into their \
            chats; releases up to 0.9.0 skipped them\n\
            to add them after the newer ones, repeat the command with --allow-out-of-order"
        ));
    }
}
