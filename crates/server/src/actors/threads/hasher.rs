//! Hashes and checks passwords on separate threads: one Argon2id hash costs some 25 ms and 19 MiB.
//!
//! The actor has the queue ([`HashQueue`] decides the order), and gives each thread one job at a time. So a flood of logins costs at
//! most [`THREADS`] cores and [`THREADS`] × 19 MiB. The threads have a lower priority, or else they would halve what a
//! machine of two cores has left for all sends. So they never hold a lock that the serving thread could wait for.
//!
//! Each job is answered once by [`JobEnded`], unless the session is gone. A password is never printed, and is dropped when its job
//! is done.

use std::borrow::Cow;
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use actix::{Actor, Addr, Context, Handler, Recipient};
use argon2::password_hash::phc;
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use chat::{Password, PasswordHash};
use plainsong_replica::replica::fair_use::hash_queue::{HashQueue, HashRequest, TICK};
use plainsong_replica::session::jobs::JobResult;
use plainsong_replica::session::messages::Slot;

use super::worker::{lower_priority, next_job};
use crate::actors::messages::{JobEnded, one_way};
use crate::actors::session::turns;
use crate::actors::timer::Timer;
use crate::memory;

const THREADS: usize = 2;

/// On a core that it shares with one busy thread, a thread with this niceness gets a quarter of the time.
const NICENESS: i32 = 5;

/// How long an idle thread keeps its memory. Getting 19 MiB back from the operating system takes as long as the hash itself.
const RELEASE_AFTER: Duration = Duration::from_millis(250);

/// Bytes of random salt: what RFC 9106 recommends.
const SALT_BYTES: usize = 16;

#[derive(Debug)]
pub enum Work {
    Hash(Password),
    /// Verifies a password against the account's stored hash.
    Verify(Password, PasswordHash),
}

/// A job that a session sends to the Hasher: to hash or to verify a password.
pub struct HashJob {
    pub slot: Slot,
    /// The data by which the queue orders the job.
    pub request: HashRequest,
    pub work: Work,
    pub to: Recipient<JobEnded>,
}

/// Tells the Hasher that one of its threads has finished a job.
struct HashFinished {
    thread: usize,
    request: HashRequest,
    to: Recipient<JobEnded>,
    answer: JobEnded,
}

one_way!(HashJob, HashFinished);

/// The actor that queues password jobs, and hands them to the threads that hash. Those threads end with it.
pub struct Hasher {
    queue: HashQueue<HashJob>,
    threads: Vec<Sender<HashJob>>,
    /// The positions of the threads without a job. The last one has worked most recently.
    idle: Vec<usize>,
    timer: Timer,
}

impl Hasher {
    /// Starts the actor on the calling thread, and spawns the threads that hash passwords.
    pub fn open() -> io::Result<Addr<Self>> {
        let (threads, queues): (_, Vec<_>) = (0..THREADS).map(|_| channel()).unzip();
        let waiting = HashQueue::new(|job: &HashJob| job.to.connected());
        let hasher = Self { queue: waiting, threads, idle: (0..THREADS).collect(), timer: Timer::default() }.start();
        for (n, queue) in queues.into_iter().enumerate() {
            let hasher = hasher.clone();
            thread::Builder::new().name(format!("hasher-{n}")).spawn(move || serve(n, &queue, &hasher))?;
        }
        Ok(hasher)
    }

    /// Gives jobs to free threads.
    fn turn(&mut self, ctx: &mut Context<Self>) {
        let now = Instant::now();
        while let Some(&thread) = self.idle.last()
            && let Some((_, job)) = self.queue.next(now)
        {
            self.idle.pop();
            self.threads[thread].send(job).expect("the threads live as long as this actor");
        }
        turns::set_hashing(self.idle.len() < THREADS);
        if !self.queue.is_empty() {
            self.timer.set(now + TICK, ctx, Self::tick);
        }
    }

    fn tick(&mut self, ctx: &mut Context<Self>) {
        self.timer.mark_fired();
        for (refusal, job) in self.queue.tick(Instant::now()) {
            job.answer(refusal);
        }
        self.turn(ctx);
    }
}

impl HashJob {
    fn answer(&self, done: JobResult) {
        self.to.do_send(JobEnded { slot: self.slot, done });
    }
}

impl Actor for Hasher {
    type Context = Context<Self>;
}

impl Handler<HashJob> for Hasher {
    type Result = ();

    fn handle(&mut self, job: HashJob, ctx: &mut Self::Context) {
        if let Some(given_up) = self.queue.push(job.request, job, Instant::now()) {
            given_up.answer(JobResult::Busy);
        }
        self.turn(ctx);
    }
}

impl Handler<HashFinished> for Hasher {
    type Result = ();

    fn handle(&mut self, HashFinished { thread, request, to, answer }: HashFinished, ctx: &mut Self::Context) {
        self.idle.push(thread);
        let was_right =
            matches!(answer.done, JobResult::Right | JobResult::Wrong).then_some(answer.done == JobResult::Right);
        self.queue.end(request, was_right, Instant::now());
        to.do_send(answer);
        self.turn(ctx);
    }
}

fn serve(thread: usize, queue: &Receiver<HashJob>, hasher: &Addr<Hasher>) {
    lower_priority(NICENESS, "many logins");
    let mut release_at = None;
    loop {
        match next_job(queue, release_at.take()) {
            Ok(HashJob { slot, request, work, to }) => {
                let answer = JobEnded { slot, done: perform(work) };
                hasher.do_send(HashFinished { thread, request, to, answer });
                release_at = Some(Instant::now() + RELEASE_AFTER);
            }
            Err(RecvTimeoutError::Timeout) => memory::release_to_os(),
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

fn perform(work: Work) -> JobResult {
    match work {
        Work::Hash(password) => match hash(&password) {
            Ok(hash) => JobResult::Hash(hash),
            Err(error) => {
                log::error!("no random bytes for a salt, so no password can be set: {error}");
                JobResult::Busy
            }
        },
        Work::Verify(password, hash) if verify(&password, &hash) => JobResult::Right,
        Work::Verify(..) => JobResult::Wrong,
    }
}

/// Hashes a new password with Argon2id. Fails only if there are no random bytes for the salt.
pub fn hash(password: &Password) -> io::Result<PasswordHash> {
    let mut salt = [0; SALT_BYTES];
    getrandom::fill(&mut salt).map_err(io::Error::other)?;
    let hash: phc::PasswordHash = Argon2::default()
        .hash_password_with_salt(password.normalized().as_bytes(), &salt)
        .expect("a password fits in a line");
    Ok(PasswordHash::new(&hash.to_string()).expect("a PHC string of the default parameters has 97 bytes"))
}

fn verify(password: &Password, hash: &PasswordHash) -> bool {
    match phc::PasswordHash::new(hash.as_str()) {
        Ok(parsed) => {
            let fits = |form: Cow<'_, str>| Argon2::default().verify_password(form.as_bytes(), &parsed).is_ok();
            password.forms().any(fits)
        }
        Err(error) => {
            log::error!("a stored password hash cannot be read, so its account cannot log in: {error}");
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(text: &str) -> Password {
        Password::new(text).expect("not empty")
    }

    #[test]
    fn a_hash_matches_only_its_password() {
        let JobResult::Hash(hash) = perform(Work::Hash(password("geheim|1"))) else { panic!("no random bytes") };
        assert!(hash.as_str().starts_with("$argon2id$v=19$"), "{}", hash.as_str());
        assert_eq!(perform(Work::Verify(password("geheim|1"), hash.clone())), JobResult::Right);
        assert_eq!(perform(Work::Verify(password("geheim|2"), hash)), JobResult::Wrong);
    }

    /// A password that is set on one system must also work on another.
    #[test]
    fn a_password_matches_in_every_unicode_form_and_as_stored_by_an_earlier_release() {
        let composed = "Gr\u{fc}\u{df}e 9!";
        let combining = "Gru\u{308}\u{df}e 9!";
        for chosen in [composed, combining] {
            let hash = hash(&password(chosen)).expect("random bytes");
            for given in [composed, combining, "Gru\u{308}\u{df}e\u{a0}9! "] {
                assert!(verify(&password(given), &hash), "{given:?}");
            }
            assert!(!verify(&password("Gruße 9!"), &hash));
        }
        let earlier = Argon2::default().hash_password_with_salt(combining.as_bytes(), &[0; SALT_BYTES]);
        let earlier = PasswordHash::new(&earlier.expect("hashed").to_string()).expect("fits a line");
        assert!(verify(&password(combining), &earlier));
    }

    #[test]
    fn two_hashes_of_one_password_differ() {
        let hash = || hash(&password("x")).expect("random bytes");
        assert_ne!(hash(), hash(), "the salt is random");
    }

    #[test]
    fn a_malformed_hash_matches_no_password() {
        let broken = PasswordHash::new("$argon2id$broken").expect("fits a line");
        assert_eq!(perform(Work::Verify(password("x"), broken)), JobResult::Wrong);
    }
}
