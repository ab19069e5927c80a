//! Serves `GET`, `PUT` and `DELETE` at `/users/NAME/picture`.

use bytes::Bytes;
use chat::limits::{LINE_BYTES_MIN, PICTURE_BYTES_MAX};
use chat::{BadName, DataLine, ErrCode, Name, Picture, PictureChange, Refusal};
use hyper::body::Incoming;
use hyper::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response};
use plainsong_replica::session::SessionConfig;

use super::HttpListener;
use super::body::{arrive, discard_body};
use super::context::{PostContext, PostSession};
use super::files::SANDBOX;
use super::memory::BodyMemory;
use super::origin::WebClient;
use super::post::{addressed, random_key};
use super::session_pipe::SessionPipe;
use crate::http::image::check_size;
use crate::http::posts::query::PostParameters;
use crate::http::posts::reply::RefusedPost;
use crate::http::preview::without_previews;

/// The longest request with a picture. The shortest line limit has room for its key and its name.
const LINE_BYTES: usize = Picture::PRINTED_BYTES_MAX + LINE_BYTES_MIN;

pub(super) async fn serve(
    listener: &HttpListener,
    client: WebClient,
    name: Result<Name, BadName>,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let result = answer(listener, client, name, &head, &mut body).await;
    discard_body(body, &head.headers, result.as_ref().err().and_then(|refused| refused.status));
    result.unwrap_or_else(|refused| refused.response(false))
}

async fn answer(
    listener: &HttpListener,
    client: WebClient,
    name: Result<Name, BadName>,
    head: &Parts,
    body: &mut Incoming,
) -> Result<Response<Bytes>, RefusedPost> {
    let (sender, own_key) = addressed(&head.headers, &PostParameters::parse(head.uri.query()), None)?;
    let name = name.map_err(Refusal::from)?;
    let config =
        SessionConfig { line_bytes: LINE_BYTES, ..SessionConfig::clone(&listener.session_factory.limits().session) };
    let mut posting = PostContext::new(listener, client, &config, sender);
    let mut session = posting.log_in().await?;
    let picture = match head.method {
        Method::PUT => Some(receive(&posting, body).await?),
        Method::DELETE => None,
        _ => return show(&posting, &mut session, &name).await,
    };
    let retries = own_key.is_none();
    let line = format!("@{}|{}", own_key.unwrap_or_else(random_key), PictureChange { name, picture });
    Ok(posting.submit(&mut PostSession::Local(session), &line, retries).await?.response())
}

async fn receive(posting: &PostContext<'_>, body: &mut Incoming) -> Result<Picture, RefusedPost> {
    let receiving = BodyMemory::lend(&posting.listener.posts.bodies, posting.user(), async |memory| {
        let picture = Picture::new(&without_previews(&arrive(body, memory, PICTURE_BYTES_MAX).await?))?;
        check_size(&picture)?;
        Ok(picture)
    });
    receiving
        .await
        .map_err(|refused| if refused.is_err(ErrCode::TooLong) { Picture::too_long().into() } else { refused })
}

async fn show(
    posting: &PostContext<'_>,
    session: &mut SessionPipe,
    name: &Name,
) -> Result<Response<Bytes>, RefusedPost> {
    posting.pace().await?;
    posting.ask(session, &format!("picture|{name}")).await?;
    let parts = session.data_lines.iter().filter_map(|line| match DataLine::parse(line)? {
        DataLine::PicturePart { base64 } => Some(base64),
        _ => None,
    });
    let picture = Picture::parse(&String::from_iter(parts)).ok_or_else(RefusedPost::busy)?;
    // Release 0.10.0 stored pictures with their previews.
    let mut response = Response::new(Bytes::from(without_previews(picture.as_bytes())));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(picture.kind().media_type()));
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, SANDBOX);
    Ok(response)
}
