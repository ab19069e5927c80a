//! Automatic certificates: each replica orders its own from a certificate authority with ACME (RFC 8555), and renews it.
//!
//! A certificate also has the names that lead to all hosts, so the authority's HTTP-01 challenge can arrive at any of them. The answer to a
//! challenge is its token and the thumbprint of the account's key. All replicas share that key, so each can answer every challenge without
//! knowing of the order ([`crate::http::challenge`]). Nothing here needs a majority or passes through the replicated log.
//!
//! | file | job |
//! |---|---|
//! | `account_key` | the shared key and its thumbprint |
//! | `schedule` | decides when to order, within the authority's rate limits. Pure |
//! | `self_check` | tests whether all hosts behind a name answer challenges |
//! | `order` | one order |
//! | `transport` | the HTTPS requests of an order |
//! | `store` | the certificate and the failed attempts on disk |
//! | `renewal` | the thread that connects these |

mod account_key;
mod order;
mod renewal;
mod schedule;
mod self_check;
mod store;
mod transport;

pub use account_key::AccountKey;
pub(crate) use renewal::{AutomaticCertificate, start};
pub use self_check::ask_challenge;
