//! The threads that store kept entries, and offer them to peers. They are two, because either the disk or the network may hang.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender};
use std::thread::JoinHandle;

use bytes::Bytes;
use chat::{KeptEntry, Millis};
use http_body_util::Full;
use hyper::Request;
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::alone::{KEPT_BYTES_MAX, KeptEvent, KeptId, offer_time};
use plainsong_replica::replica::events::Event;
use plainsong_replica::wire::offer::Offer;
use plainsong_storage::kept::KeptFiles;
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;

use super::worker::{Worker, start_tasks};
use crate::actors::envelope::ActorSender;
use crate::actors::links::{Identity, random_bits};
use crate::http::route::{OFFER_HEADER, OFFER_PATH};
use crate::outbound::{AnyError, HttpClient, with_causes};

enum FileJob {
    Write(KeptId, String),
    Delete(Vec<KeptId>),
}

/// A handle to both threads. Dropping it ends them.
pub struct KeptThreads {
    files: Sender<FileJob>,
    /// The bytes that wait for the disk.
    unwritten: Arc<AtomicUsize>,
    offers: UnboundedSender<(ReplicaId, Vec<KeptEntry>)>,
}

struct Offerer {
    identity: Identity,
    client: HttpClient,
    replicator: ActorSender<Event>,
}

impl KeptThreads {
    /// Reports what the data directory `data` has kept, and starts the threads. Also returns the one that writes there.
    pub fn start(
        data: &Path,
        last_entry: Millis,
        identity: Identity,
        authorities: Vec<CertificateDer<'static>>,
        replicator: ActorSender<Event>,
    ) -> io::Result<(Self, JoinHandle<()>)> {
        let kept = KeptFiles::of(data);
        let files = kept.read_all().inspect_err(|error| log::error!("{error}")).unwrap_or_default();
        replicator.do_send(Event::Kept(KeptEvent::Loaded { files, last_entry }));
        let unwritten = Arc::<AtomicUsize>::default();
        let (counter, to) = (Arc::clone(&unwritten), replicator.clone());
        let Worker { jobs, thread } = Worker::start("kept", move |queue| store(&kept, &queue, &counter, &to))?;
        let offerer = move || Offerer { identity, client: HttpClient::from_env(authorities), replicator };
        let offers = start_tasks("offers", offerer, async |offerer, (peer, entries): (_, Vec<KeptEntry>)| {
            let result = offerer.offer(peer, &entries).await;
            let result =
                result.inspect_err(|error| log::debug!("an offer to replica {peer}: {}", with_causes(&**error)));
            offerer.replicator.do_send(Event::Kept(KeptEvent::OfferEnded(result.unwrap_or(false))));
        })?;
        Ok((Self { files: jobs, unwritten, offers }, thread))
    }

    /// Writes a file, unless too much is waiting for a disk that hangs.
    pub fn write(&self, id: KeptId, text: String) {
        if self.unwritten.load(Ordering::Relaxed) < KEPT_BYTES_MAX {
            self.unwritten.fetch_add(text.len(), Ordering::Relaxed);
            self.files.send(FileJob::Write(id, text)).expect("a panic aborts the process");
        }
    }

    pub fn delete(&self, ids: Vec<KeptId>) {
        self.files.send(FileJob::Delete(ids)).expect("a panic aborts the process");
    }

    pub fn offer(&self, peer: ReplicaId, entries: Vec<KeptEntry>) {
        self.offers.send((peer, entries)).expect("a panic aborts the process");
    }
}

fn store(kept: &KeptFiles, queue: &Receiver<FileJob>, unwritten: &AtomicUsize, replicator: &ActorSender<Event>) {
    let mut was_failing = false;
    for job in queue {
        let result = match job {
            FileJob::Write(id, text) => {
                let result = kept.write(&id, &text);
                unwritten.fetch_sub(text.len(), Ordering::Relaxed);
                replicator.do_send(Event::Kept(KeptEvent::Written(id)));
                result
            }
            FileJob::Delete(ids) => kept.delete(&ids),
        };
        if let (false, Err(error)) = (std::mem::replace(&mut was_failing, result.is_err()), result) {
            log::warn!("{error}; kept alerts still page, but may not outlast a restart");
        }
    }
}

impl Offerer {
    async fn offer(&self, peer: ReplicaId, entries: &[KeptEntry]) -> Result<bool, AnyError> {
        let Identity { access, shared, .. } = &self.identity;
        let web_url = shared.directory.borrow().addresses.get(&peer).and_then(|at| at.extra_addresses.web.clone());
        let (web_url, cluster) = web_url.zip(shared.introduction().cluster).ok_or("it has no web port")?;
        let (offer, header, body) = Offer::new(&access.credentials, cluster, random_bits(), entries);
        let request = Request::post(format!("{web_url}{OFFER_PATH}")).header(OFFER_HEADER, header);
        let limit = offer_time(entries.len());
        let response = timeout(limit, self.client.fetch(request.body(Full::new(Bytes::from(body)))?)).await??;
        Ok(offer.is_taken(response.body()))
    }
}
