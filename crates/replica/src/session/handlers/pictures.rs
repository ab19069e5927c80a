//! Handlers for the pictures of accounts. Only the HTTP listener makes these requests, in a session of its own:
//!
//! ```text
//! picture|bob            prints the picture as `picture_part|<base64>` lines
//! picture|bob|<base64>   sets it
//! picture|bob|           removes it
//! ```

use chat::{
    Change, DataLine, ErrCode, Key, Name, OkLine, PictureChange, Principal, Refusal, reads, requests, split_field,
};

use super::changes::handle_change;
use super::context::{HandlerContext, HandlerResult};
use super::operations::written;

pub enum PictureRequest {
    Show(Name),
    Change(PictureChange),
}

impl PictureRequest {
    /// Parses a request line that may begin with an idempotency key. Returns `None` if it is not about a picture.
    pub fn read(line: &str) -> Option<(Option<Key>, Self)> {
        let key = requests::key(line);
        let line = if key.is_some() { split_field(line)?.1 } else { line };
        let args = line.strip_prefix("picture|")?;
        let request = if args.contains('|') {
            Self::Change(PictureChange::parse(line)?)
        } else {
            Self::Show(Name::fold(args).ok()?)
        };
        Some((key, request))
    }
}

pub async fn picture(ctx: HandlerContext, principal: Principal, request: PictureRequest) -> HandlerResult {
    match request {
        PictureRequest::Show(name) => show(ctx, name).await,
        PictureRequest::Change(change) => {
            let key = ctx.key.clone();
            handle_change(ctx, principal, key, Change::Picture(change)).await
        }
    }
}

async fn show(ctx: HandlerContext, name: Name) -> HandlerResult {
    ctx.needs_login();
    let lines =
        written(ctx.read(reads::ReadPicture { name }).await?.iter().map(|base64| DataLine::PicturePart { base64 }));
    if lines.is_empty() {
        return Err(Refusal::new(ErrCode::NoSuchUser, "this account has no picture").into());
    }
    ctx.room().await?;
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Picture))
}
