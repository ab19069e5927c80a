//! The C library's lookups of hosts and users.

/// Keeps a statically linked GNU C library, as `scripts/package.sh` uses, from loading the plugins in /etc/nsswitch.conf. They load the
/// machine's own C library, and if that is of another release, the program crashes. From now on, the program looks up hosts only in
/// /etc/hosts and by DNS, and users only in /etc/passwd. Call it before any thread starts.
#[allow(unsafe_code, reason = "no library wraps this call")]
pub fn disable_plugins() {
    #[cfg(target_env = "gnu")]
    {
        use std::ffi::{c_char, c_int};

        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
        }
        for (database, services) in [(c"hosts", c"files dns"), (c"passwd", c"files")] {
            // SAFETY: both strings are static, and there are no other threads yet. The call fails only if memory runs out.
            unsafe { __nss_configure_lookup(database.as_ptr(), services.as_ptr()) };
        }
    }
}
