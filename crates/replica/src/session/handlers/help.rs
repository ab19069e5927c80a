//! The handler for `help`. Its reply grows with each new request, so it is printed in pages like other long replies.

use std::sync::LazyLock;

use bytes::BytesMut;
use chat::{DataLine, OkLine, requests};

use super::context::{HandlerContext, HandlerResult};

/// The data lines. All connections share them, so they count towards the memory of none.
static LINES: LazyLock<BytesMut> = LazyLock::new(|| {
    let mut lines = BytesMut::new();
    for text in requests::help_lines() {
        DataLine::Help(&text).write(&mut lines);
    }
    lines
});

/// Handles `help`. The output must have room for a page of `page_bytes`.
pub async fn help(ctx: HandlerContext, mut page_bytes: usize) -> HandlerResult {
    let mut rest = &LINES[..];
    // As in any page, the last line may go beyond its size.
    while let Some(to_end) = rest.get(page_bytes..).and_then(|beyond| memchr::memchr(b'\n', beyond)) {
        let (page, after) = rest.split_at(page_bytes + to_end + 1);
        ctx.print_lines(page);
        rest = after;
        page_bytes = ctx.room().await?;
    }
    ctx.print_lines(rest);
    Ok(ctx.done(OkLine::Help))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::session::handlers::context::{HandlerSignal, RunningHandler};
    use crate::session::testkit::config;

    #[test]
    fn help_is_whole_in_pages_of_any_size_and_no_page_has_more_than_one_line_beyond_its_size() {
        for page_bytes in [1, 700, LINES.len() - 1, LINES.len()] {
            let mut handler = RunningHandler::new(&Arc::new(config()), None, |ctx| help(ctx, page_bytes));
            let mut printed = Vec::new();
            let mut signal = HandlerSignal::Free;
            for _ in 0..=requests::help_lines().count() {
                let mut page = BytesMut::new();
                let is_done = handler.resume(signal, &mut page).is_ready();
                printed.extend_from_slice(&page);
                if is_done {
                    break;
                }
                assert_eq!(memchr::memchr_iter(b'\n', &page[page_bytes..]).count(), 1);
                assert!(matches!(handler.take_awaited(), HandlerSignal::WantsRoom));
                signal = HandlerSignal::HasRoom(page_bytes);
            }
            assert_eq!(printed, [&LINES[..], b"ok|help\n"].concat(), "{page_bytes}");
        }
    }
}
