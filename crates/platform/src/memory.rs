//! The process's allocator. On Linux it is mimalloc, also for SQLite's C code: most blocks are small, and another thread frees them than the
//! one that allocated them. Huge pages are off, because an idle replica would use little of them (19 MiB resident instead of 10). Elsewhere
//! it is the system's allocator, because mimalloc has crashed on Macs.

#[cfg(not(target_os = "linux"))]
pub use std::alloc::System as Allocator;

#[cfg(target_os = "linux")]
pub use mimalloc::MiMalloc as Allocator;

/// Returns freed memory to the operating system. Call it after freeing megabytes: mimalloc itself does this only at a later allocation,
/// which an idle replica does not make. (Without it, 40 MiB stay resident after a burst of password hashes.)
pub fn release_to_os() {
    #[cfg(target_os = "linux")]
    mimalloc::collect(true);
}
