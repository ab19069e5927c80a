//! Uploads and downloads of attached files: a `POST` with `?file=NAME`, and `GET /files/ID`.
//!
//! A file goes from the socket to the disk in steps, and the other way round. So it takes [`STEP_BYTES`] of memory, however long it is.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::time::Duration;

use bytes::{BufMut as _, Bytes};
use chat::limits::FILE_TEXT_BYTES_MAX;
use chat::{BadName, ErrCode, File, FileKind, FileName, KeyPurpose, MessageId, Name, Refusal, RetryCode, Text};
use futures_util::stream::{self, TryStreamExt as _};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Body as _, Frame, Incoming};
use hyper::header::{CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use plainsong_replica::session::messages::FileRequest;
use plainsong_storage::{PartialFile, StorageError};
use tokio::time::timeout;

use super::body::{discard_body, next_data, too_slow};
use super::context::PostContext;
use super::memory::BodyMemory;
use super::origin::WebClient;
use super::post::{addressed, is_multipart, random_key};
use super::{HttpBody, HttpListener, whole};
use crate::actors::threads::files::FileThreads;
use crate::http::posts::query::PostParameters;
use crate::http::posts::reply::{PostReply, PostResult, RefusedPost, Success};
use crate::text::{one_line, size};

/// The size of the buffer in which an upload is collected between writes to the disk.
const STEP_BYTES: usize = 64 << 10;
/// The memory that an upload is charged for: its buffer, and the chunks that other replicas fetch meanwhile.
const UPLOAD_BYTES: usize = 512 << 10;
/// How long a client may send nothing during an upload.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// The time limit for enough replicas to store an uploaded file. If there is no progress, the request fails earlier.
const KEPT_WITHIN: Duration = Duration::from_secs(120);
/// How often a download tries to read a file that the replica has just reported. A damaged file must first come from another replica.
const SHOW_TRIES: u32 = 3;
/// The content security policy for what people have uploaded, so that a browser runs none of it.
pub(super) const SANDBOX: HeaderValue = HeaderValue::from_static("default-src 'none'; sandbox");

/// Handles a `POST` that uploads a file: stores the file, and sends `to` a message with the file attached.
pub(super) async fn receive(
    listener: &HttpListener,
    client: WebClient,
    to: Result<Name, BadName>,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let result = take(listener, client, to, &head, &mut body).await;
    discard_body(body, &head.headers, result.as_ref().err().and_then(|refused| refused.status));
    result.map_or_else(|refused| refused.response(false), Success::response)
}

async fn take(
    listener: &HttpListener,
    client: WebClient,
    to: Result<Name, BadName>,
    head: &Parts,
    body: &mut Incoming,
) -> PostReply {
    let query = PostParameters::parse(head.uri.query());
    let (sender, own_key) = addressed(&head.headers, &query, to.as_ref().ok().map(|to| (KeyPurpose::Post, to)))?;
    if is_multipart(&head.headers) {
        let why = "the body is a form, and not the file alone; curl sends a file with --data-binary @FILE";
        return Err(Refusal::new(ErrCode::BadRequest, why).into());
    }
    let given = query.file.as_deref().unwrap_or_default();
    if given.contains(char::REPLACEMENT_CHARACTER) {
        return Err(Refusal::new(ErrCode::BadName, "the name of the file is not UTF-8").into());
    }
    let to = to.map_err(Refusal::from)?;
    let name = FileName::new(given)?;
    let text = text_with(query.text.as_deref(), &name)?;
    let replies_to = query.replies_to()?;
    let config = listener.session_factory.limits().session;
    let mut posting = PostContext::new(listener, client, &config, sender);
    let mut session = posting.log_in().await?;
    let own_key = own_key.map(|key| posting.scope_key(key));
    let may = FileRequest::May { to: to.clone(), text: text.clone() };
    let may = own_key.as_ref().map_or_else(|| may.to_string(), |key| format!("@{key}|{may}"));
    // A file that is already stored takes no more space.
    let is_known = posting.ask(&mut session, &may).await?.result == PostResult::FileKnown;
    may_take(listener, body.size_hint().lower(), is_known).await?;
    posting.pace().await?;
    let part =
        BodyMemory::lend(&listener.posts.bodies, posting.user(), async |memory| store(listener, body, memory).await)
            .await?;
    let (hash, bytes, kind) = {
        // Check again: other files may have arrived meanwhile, and the length may not have been known.
        let _alone = listener.posts.counting.lock().await;
        may_take(listener, part.bytes(), is_known).await?;
        listener.files.finish(part).await.map_err(refused_by_disk)?
    };
    let key = own_key.clone().unwrap_or_else(random_key);
    let file = File { hash, bytes, kind, name };
    let send = format!("@{key}|{}", FileRequest::Send { file, replies_to, is_broadcast: query.is_broadcast, to, text });
    let sending = posting.store(&mut session, &send, own_key.is_none());
    timeout(KEPT_WITHIN, sending).await.map_err(|_| posting.late())?
}

/// Returns the text of a file's message: the given text, or else the file's name.
fn text_with(given: Option<&str>, name: &FileName) -> Result<Text, Refusal> {
    let given = given.map(one_line).filter(|given| !given.is_empty());
    let text = given.as_deref().unwrap_or(name.as_str());
    if text.len() > FILE_TEXT_BYTES_MAX {
        let why = format!(
            "the text of a file has at most {FILE_TEXT_BYTES_MAX} bytes; send the rest as a message of its own"
        );
        return Err(Refusal::new(ErrCode::TooLong, why));
    }
    Ok(Text::new(text)?)
}

/// Checks a file of at least `bytes` against the size limits. With `is_known`, it may be stored already, so the total is not checked.
async fn may_take(listener: &HttpListener, bytes: u64, is_known: bool) -> Result<(), RefusedPost> {
    let most = listener.settings.file_bytes;
    let total = listener.settings.files_total;
    if most == 0 || bytes > most {
        return Err(too_long(most));
    }
    if total > 0 && !is_known {
        let busy = || RefusedPost::retry(RetryCode::Busy, "this replica is too busy; nothing was done");
        let here = listener.condition().await.ok_or_else(busy)?.files;
        if here.taken().saturating_add(bytes.max(1)) > total {
            let why = format!(
                "the files of this cluster may take at most {} in all; erase some, or ask the operator",
                size(total)
            );
            let refusal = Refusal::new(ErrCode::TooMany, why);
            return Err(RefusedPost::with_status(refusal, StatusCode::INSUFFICIENT_STORAGE));
        }
    }
    Ok(())
}

fn too_long(most: u64) -> RefusedPost {
    let why = match most {
        0 => "this cluster does not accept files".to_owned(),
        most => format!("a file has at most {} ({most} bytes)", size(most)),
    };
    Refusal::new(ErrCode::TooLong, why).into()
}

/// Writes the body to the disk.
async fn store(
    listener: &HttpListener,
    body: &mut Incoming,
    memory: &BodyMemory<'_>,
) -> Result<PartialFile, RefusedPost> {
    memory.take(UPLOAD_BYTES)?;
    let most = listener.settings.file_bytes;
    let mut part = listener.files.receive().await.map_err(refused_by_disk)?;
    let mut step = Vec::with_capacity(STEP_BYTES);
    while let Some(data) = timeout(SILENCE_MAX, next_data(body, "file")).await.map_err(|_| too_slow("file"))?? {
        if part.bytes() + (step.len() + data.len()) as u64 > most {
            return Err(too_long(most));
        }
        step.put(data);
        if step.len() >= STEP_BYTES - super::BUFFER_BYTES {
            (part, step) = listener.files.add(part, step).await.map_err(refused_by_disk)?;
            step.clear();
        }
    }
    if !step.is_empty() {
        (part, _) = listener.files.add(part, step).await.map_err(refused_by_disk)?;
    }
    if part.bytes() == 0 {
        return Err(Refusal::new(ErrCode::BadRequest, "the file is empty").into());
    }
    Ok(part)
}

fn refused_by_disk(error: StorageError) -> RefusedPost {
    match error {
        StorageError::Full => {
            let text = "the disk of this replica has no space for files; nothing was done";
            RefusedPost::retry(RetryCode::DiskFull, text)
        }
        error => {
            log::error!("a file cannot be stored: {error}");
            RefusedPost::retry(RetryCode::Busy, "this replica cannot store files now; nothing was done")
        }
    }
}

/// Answers `GET /files/ID` with the file attached to message `id`, if the requesting account can see that message. That leaves out the
/// file's preview. With `?preview`, it answers with only that, if there is one that belongs to the file.
pub(super) async fn show(
    listener: &HttpListener,
    client: WebClient,
    id: MessageId,
    head: &Parts,
) -> Response<HttpBody> {
    let query = PostParameters::parse(head.uri.query());
    let config = listener.session_factory.limits().session;
    let finding = async {
        let (sender, _) = addressed(&head.headers, &query, None)?;
        let posting = PostContext::new(listener, client, &config, sender);
        let mut session = posting.log_in().await?;
        posting.pace().await?;
        for _ in 0..SHOW_TRIES {
            let answer = posting.ask(&mut session, &FileRequest::Of(id).to_string()).await?;
            let PostResult::File(file) = answer.result else { return Err(RefusedPost::busy()) };
            // There is none if the file was damaged. Then the replica fetches it again.
            if let Some(layout) = listener.files.layout(file.hash).await.map_err(refused_by_disk)? {
                return Ok((file, layout));
            }
        }
        let text = "this replica does not have the file now; try another one, or try again later";
        Err(RefusedPost::retry(RetryCode::NotReady, text))
    };
    match finding.await {
        Ok((file, layout)) => {
            let preview = layout.preview.filter(|_| query.wants_preview);
            response(&file, preview.map_or(layout.content, |preview| vec![preview]), listener.files.clone())
        }
        Err(refused) => refused.response(false).map(whole),
    }
}

/// Builds the response with these ranges of a file. Its chunks are read as the client takes them.
fn response(file: &File, ranges: Vec<Range<u64>>, files: FileThreads) -> Response<HttpBody> {
    let hash = file.hash;
    let length: u64 = ranges.iter().map(|range| range.end - range.start).sum();
    let steps = stream::try_unfold((files, VecDeque::from(ranges)), move |(files, mut ranges)| async move {
        let Some(range) = ranges.front_mut() else { return Ok(None) };
        let mut bytes = files.show(hash, range.start).await.map_err(io::Error::other)?;
        if bytes.is_empty() {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
        }
        bytes.truncate(usize::try_from(range.end - range.start).unwrap_or(usize::MAX));
        range.start += bytes.len() as u64;
        ranges.pop_front_if(|range| range.is_empty());
        Ok(Some((bytes, (files, ranges))))
    });
    let mut response = Response::new(StreamBody::new(steps.map_ok(Frame::data)).boxed_unsync());
    let is_shown = file.kind != FileKind::Other;
    let name = utf8_percent_encode(file.name.as_str(), NON_ALPHANUMERIC);
    // An ASCII name, for programs that read `filename` but not `filename*`.
    let is_plain = |char: &char| char.is_ascii_alphanumeric() || " ._-+()".contains(*char);
    let plain: String = file.name.as_str().chars().map(|char| if is_plain(&char) { char } else { '_' }).collect();
    let kind = if is_shown { "inline" } else { "attachment" };
    let disposition = format!("{kind}; filename=\"{plain}\"; filename*=UTF-8''{name}");
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(file.kind.media_type()));
    headers.insert(CONTENT_LENGTH, HeaderValue::from(length));
    headers.insert(CONTENT_DISPOSITION, HeaderValue::from_str(&disposition).expect("ASCII without control characters"));
    headers.insert(CONTENT_SECURITY_POLICY, SANDBOX);
    response
}
