//! The target that Prometheus scrapes.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use super::REQUEST_MAX;

/// An HTTP server that answers every request with the latest metrics. It runs until this process ends.
pub struct Exporter {
    pub address: SocketAddr,
    metrics: Arc<Mutex<String>>,
}

impl Exporter {
    pub fn start() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let exporter = Self { address: listener.local_addr()?, metrics: Arc::default() };
        let metrics = Arc::clone(&exporter.metrics);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // Prometheus scrapes again in a second.
                let _ = serve(&stream, &metrics);
            }
        });
        Ok(exporter)
    }

    pub fn set(&self, metrics: String) {
        *self.metrics.lock().unwrap_or_else(PoisonError::into_inner) = metrics;
    }
}

fn serve(mut stream: &TcpStream, metrics: &Mutex<String>) -> io::Result<()> {
    stream.set_read_timeout(Some(REQUEST_MAX))?;
    BufReader::new(stream).lines().map_while(Result::ok).find(String::is_empty);
    let metrics = metrics.lock().unwrap_or_else(PoisonError::into_inner).clone();
    write!(stream, "HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\r\n{metrics}")
}
