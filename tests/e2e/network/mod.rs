//! Distant sites, names, TLS, proxies, and clients that misbehave.

pub mod dark_sites;
pub mod floods;
pub mod host_names;
pub mod kernels;
pub mod proxy;
pub mod robustness;
pub mod sites;
pub mod slow_readers;
pub mod tls;
