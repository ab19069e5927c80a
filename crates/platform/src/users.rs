//! Changes the user of the calling thread, and of the threads that it starts later. Only Linux has a user for each thread, so elsewhere
//! each change fails with [`io::ErrorKind::Unsupported`].

use std::io;

use rustix::process::{Gid, Uid};
#[cfg(target_os = "linux")]
use rustix::thread::{
    CapabilitySet, CapabilitySets, capabilities, set_capabilities, set_keep_capabilities, set_thread_groups,
    set_thread_res_gid, set_thread_res_uid,
};

/// What a thread keeps of root's rights when it becomes another user.
#[derive(Clone, Copy, Debug)]
pub enum Keep<'a> {
    /// All rights. Only the owner of new files changes.
    Everything,
    /// The right to bind ports below 1024, and these groups.
    LowPorts(&'a [Gid]),
    /// Only these groups.
    Groups(&'a [Gid]),
}

/// Switches from root to this user and group.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
pub fn switch_to(user: Uid, group: Gid, keep: Keep<'_>) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if crate::is_linux() {
        return Ok(switch_thread(user, group, keep)?);
    }
    Err(io::Error::new(io::ErrorKind::Unsupported, "that needs Linux"))
}

#[cfg(target_os = "linux")]
fn switch_thread(user: Uid, group: Gid, keep: Keep<'_>) -> rustix::io::Result<()> {
    let give_up_root = |groups| {
        set_thread_groups(groups)?;
        set_thread_res_gid(group, group, group)?;
        set_thread_res_uid(user, user, user)
    };
    match keep {
        Keep::Everything => {
            let rights = capabilities(None)?;
            set_thread_res_gid(None, group, None)?;
            set_thread_res_uid(None, user, None)?;
            set_capabilities(None, rights)
        }
        Keep::LowPorts(groups) => {
            let kept = capabilities(None)?.permitted & CapabilitySet::NET_BIND_SERVICE;
            set_keep_capabilities(true)?;
            give_up_root(groups)?;
            set_capabilities(
                None,
                CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() },
            )
        }
        Keep::Groups(groups) => give_up_root(groups),
    }
}
