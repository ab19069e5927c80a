//! Serves the request with which another replica offers its kept alerts. [`plainsong_replica::wire::offer`] has its form.

use std::sync::Arc;

use bytes::Bytes;
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use plainsong_replica::replica::alone::KEPT_BYTES_MAX;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::wire::offer::Offer;
use tokio::sync::oneshot;

use super::HttpListener;
use super::body::{arrive, discard_body};
use super::memory::BodyMemory;
use crate::actors::messages::OfferCall;
use crate::http::route::OFFER_HEADER;
use crate::http::text;

pub(super) async fn receive(listener: &HttpListener, request: Request<Incoming>) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let relay = &listener.relay;
    let header = head.headers.get(OFFER_HEADER).and_then(|header| header.to_str().ok());
    let cluster = relay.shared.introduction().cluster;
    let Some(offer) = cluster.zip(header).and_then(|(id, header)| Offer::accept(&relay.credentials, id, header)) else {
        discard_body(body, &head.headers, None);
        return text(StatusCode::FORBIDDEN, "this path is only for the replicas of this cluster");
    };
    let reading = BodyMemory::lend(&listener.posts.bodies, User::Replica, async |memory| {
        let bytes = Arc::new(arrive(&mut body, memory, 2 * KEPT_BYTES_MAX).await?);
        let reader = offer.clone();
        listener.posts.parse(User::Replica, bytes, move |bytes| Ok(reader.read(bytes))).await
    });
    let (answer, answered) = oneshot::channel();
    if let Ok(Some(entries)) = reading.await {
        relay.offers.do_send(OfferCall { entries, answer });
    } else {
        drop(answer);
    }
    text(StatusCode::OK, offer.answer(answered.await.unwrap_or(false)))
}
