//! Prints what a command reads from a state, without holding a view of that state while the reader takes its time.

use std::io::{self, Write as _};

use plainsong_command::{Exit, Failure};
use plainsong_migration::ScratchWriter;

/// Lets `write` fill a temporary file, and then copies that to standard output. `write` gets `state` only for that time.
pub(super) fn print<S, T>(
    state: S,
    write: impl FnOnce(&S, &mut ScratchWriter) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let advise = |failure: Failure| match failure.exit() {
        Exit::Io => {
            failure.within("the output is first written to a temporary file, in the directory that TMPDIR names")
        }
        _ => failure,
    };
    let mut file = ScratchWriter::new().map_err(|error| advise(error.into()))?;
    let result = write(&state, &mut file).map_err(advise)?;
    drop(state);
    let mut out = io::stdout().lock();
    io::copy(&mut file.into_reader()?, &mut out)?;
    out.flush()?;
    Ok(result)
}
