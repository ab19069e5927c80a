//! The process's allocator: mimalloc, on Linux also for SQLite's C code. Most blocks are small, and another thread frees them than the one
//! that allocated them. Huge pages are off, because an idle replica would use little of them (19 MiB resident instead of 10).

pub use mimalloc::MiMalloc as Allocator;

/// Returns freed memory to the operating system. Call it after freeing megabytes: the allocator itself does this only
/// at a later allocation, which an idle replica does not make. (Without it, 40 MiB stay resident after a burst of
/// password hashes.)
pub fn release_to_os() {
    #[allow(unsafe_code)]
    // SAFETY: it takes no memory of ours, and any thread may call it at any time.
    unsafe {
        libmimalloc_sys::mi_collect(true);
    }
}
