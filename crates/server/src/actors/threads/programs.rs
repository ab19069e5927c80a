//! Runs a program that the operator has configured, such as `away.command` or `oncall.command`.
//!
//! The program is a direct child of this process, with no shell in between. Its output is discarded, except for the end of its standard
//! error, which explains a failure. That is logged, so the words of the program's input are hidden in it.

use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, ChildStderr, Command};
use tokio::sync::watch;
use tokio::time::timeout;

/// The time after which a program is killed.
pub(super) const PROGRAM_MAX: Duration = Duration::from_secs(30);
/// How many bytes from the end of the program's standard error are logged.
const STDERR_BYTES_MAX: usize = 200;
/// How long to wait for the rest of standard error after the program has ended. By then it is normally in the pipe.
const STDERR_TIMEOUT: Duration = Duration::from_millis(300);
/// A word of standard error is hidden if this many consecutive characters of it occur in the program's input.
const QUOTED_CHARS_MIN: usize = 4;
/// What stands in the log for hidden words.
const HIDDEN: &str = "(hidden)";

/// Why a program did not succeed. The text is worded to follow the program's path in the log.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProgramError {
    #[error("cannot be started: {0}")]
    NotStarted(String),
    #[error("took longer than {0:?}, and was killed")]
    TimedOut(Duration),
    #[error("cannot be waited for: {0}")]
    NotAwaited(io::Error),
    #[error("failed ({status}): {}", stderr_tail.trim().escape_debug())]
    Failed { status: ExitStatus, stderr_tail: String },
}

/// Runs `program` to its end, with `input` on its standard input. If it takes longer than `within`, it is killed with its process group.
pub(super) async fn run(
    program: &Path,
    arguments: &[&str],
    variables: &[(&str, &str)],
    input: Option<&str>,
    within: Duration,
) -> Result<(), ProgramError> {
    let mut command = Command::new(program);
    command.args(arguments).envs(variables.iter().copied()).stdin(if input.is_some() {
        Stdio::piped()
    } else {
        Stdio::null()
    });
    // Give the program its own process group, so that its children can be killed too.
    command.stdout(Stdio::null()).stderr(Stdio::piped()).process_group(0).kill_on_drop(true);
    let mut child = command.spawn().map_err(|why| {
        ProgramError::NotStarted(match why.kind() {
            io::ErrorKind::NotFound if program.exists() => {
                "its first line names a program that does not exist, or has a Windows line ending".to_owned()
            }
            _ => why.to_string(),
        })
    })?;
    let group = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    let (tail_sender, mut stderr_tail) = watch::channel(Vec::new());
    // A process that the program leaves behind can keep the pipe open, and must not end because it writes there.
    tokio::spawn(timeout(within, read_stderr_tail(child.stderr.take().expect("it is a pipe"), tail_sender)));
    let ended = timeout(within, write_input_and_wait(&mut child, input)).await;
    if ended.is_err()
        && let Some(group) = group
    {
        // It may have ended a moment ago.
        let _ = kill_process_group(group, Signal::KILL);
    }
    match ended {
        Err(_) => Err(ProgramError::TimedOut(within)),
        Ok(Err(why)) => Err(ProgramError::NotAwaited(why)),
        Ok(Ok(status)) if status.success() => Ok(()),
        Ok(Ok(status)) => {
            let _ = timeout(STDERR_TIMEOUT, async { while stderr_tail.changed().await.is_ok() {} }).await;
            let texts = Vec::from_iter(input.into_iter().chain(variables.iter().map(|(_, text)| *text))).join(" ");
            let stderr_tail = hide_input(&String::from_utf8_lossy(&stderr_tail.borrow()), &texts);
            Err(ProgramError::Failed { status, stderr_tail })
        }
    }
}

/// Hides the words of a program's `output` that may be quoted from its `input`. The input is the text of a message, which must stay out of
/// the log, and a program quotes it easily: with `set -x`, or by printing the error of a service that repeats the request.
fn hide_input(output: &str, input: &str) -> String {
    let input = input.to_lowercase();
    let mut shown = String::new();
    for piece in output.split_inclusive(char::is_whitespace) {
        let word = piece.trim_end();
        if !may_quote(&word.to_lowercase(), &input) {
            shown += piece;
        } else if !shown.trim_end().ends_with(HIDDEN) {
            shown += HIDDEN;
            shown += &piece[word.len()..];
        }
    }
    shown
}

/// Returns whether `word` may contain a part of `input`, even if that was cut, or escaped for JSON, XML or a URL. Both are in lower case.
fn may_quote(word: &str, input: &str) -> bool {
    fn terms(text: &str) -> impl Iterator<Item = &str> {
        text.split(|letter: char| !letter.is_alphanumeric()).filter(|term| !term.is_empty())
    }
    let letters: Vec<char> = word.chars().collect();
    let shares_run = letters.windows(QUOTED_CHARS_MIN).any(|run| input.contains(&String::from_iter(run)));
    let shares_term = terms(word).any(|term| terms(input).any(|other| other == term));
    let shares_word = input.split_whitespace().any(|other| other == word);
    let shares_non_ascii = letters.iter().any(|letter| !letter.is_ascii() && input.contains(*letter));
    let has_escape = word.contains(['%', '\\']) || word.contains("&#");
    shares_run || shares_term || shares_word || shares_non_ascii || (has_escape && !input.is_empty())
}

/// Writes `input` to the program's standard input, closes that, and waits for the program's end.
async fn write_input_and_wait(child: &mut Child, input: Option<&str>) -> io::Result<ExitStatus> {
    if let Some((mut pipe, input)) = child.stdin.take().zip(input) {
        // A program need not read its input.
        let _ = pipe.write_all(input.as_bytes()).await;
    }
    child.wait().await
}

/// Reads the program's standard error to the end, and publishes only its last bytes.
async fn read_stderr_tail(mut errors: ChildStderr, tail_sender: watch::Sender<Vec<u8>>) {
    let mut chunk = [0; 4096];
    while let Ok(count @ 1..) = errors.read(&mut chunk).await {
        tail_sender.send_modify(|stderr_tail| {
            stderr_tail.extend_from_slice(&chunk[..count]);
            stderr_tail.drain(..stderr_tail.len().saturating_sub(STDERR_BYTES_MAX));
        });
    }
}

/// Writes an executable file for a test. A shell writes it, because a child that another test forks meanwhile would inherit a descriptor
/// of this process, and a file that is open for writing cannot be executed.
#[cfg(test)]
pub(super) async fn write_program(path: &Path, text: &str) {
    let arguments = ["-c", r#"cat >"$0" && chmod 700 "$0""#, path.to_str().expect("the path is UTF-8")];
    run(Path::new("/bin/sh"), &arguments, &[], Some(text), PROGRAM_MAX).await.expect("the file is written");
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    use std::time::Instant;

    use super::*;

    /// Runs a shell script, and returns the text of its failure.
    async fn run_script(script: &str, input: Option<&str>, within: Duration) -> Result<(), String> {
        run(Path::new("/bin/sh"), &["-c", script], &[], input, within).await.map_err(|why| why.to_string())
    }

    fn read_pid(file: &Path) -> Option<Pid> {
        Pid::from_raw(fs::read_to_string(file).ok()?.trim().parse().ok()?)
    }

    #[tokio::test]
    async fn the_input_arrives_unchanged_and_is_closed() {
        let folder = tempfile::tempdir().expect("a folder");
        let copy = folder.path().join("copy");
        for input in [Some("$(disk) 3\u{2028}is 😀"), None] {
            assert_eq!(run_script(&format!("cat > {}", copy.display()), input, PROGRAM_MAX).await, Ok(()));
            assert_eq!(fs::read_to_string(&copy).expect("it ran"), input.unwrap_or_default());
        }
    }

    #[tokio::test]
    async fn a_program_need_not_read_its_input() {
        let more_than_a_pipe_holds = "x".repeat(1 << 21);
        assert_eq!(run_script("true", Some(&more_than_a_pipe_holds), PROGRAM_MAX).await, Ok(()));
    }

    #[tokio::test]
    async fn a_failure_shows_the_status_and_the_end_of_standard_error() {
        let loud = "yes words | head -c 1000000 >&2; yes | head -c 1000000; echo no phone >&2; exit 3";
        let why = run_script(loud, None, PROGRAM_MAX).await.expect_err("it fails");
        assert!(why.contains("exit status: 3") && why.ends_with("no phone") && why.len() < 500, "{why}");
    }

    #[tokio::test]
    async fn a_failure_does_not_quote_the_input() {
        let why = run_script("echo cannot send $(cat) today >&2; exit 1", Some("my PIN is 1234"), PROGRAM_MAX).await;
        assert_eq!(why, Err("failed (exit status: 1): cannot send (hidden) today".to_owned()));
    }

    #[test]
    fn the_input_is_hidden_even_if_it_was_cut_or_escaped() {
        let input = "Password hunter2 on db\u{2028}für 障害 :-)";
        for (output, shown) in [
            ("anna has no phone\n", "anna has no phone\n"),
            (r#"refused: {"message":"PASSWORD hunter2 on db"} (status 400)"#, "refused: (hidden) (status 400)"),
            ("nter2 was cut, and so was hunt", "(hidden) was cut, and so was (hidden)"),
            (r"bad f%C3%BCr \u969c\u5bb3 &#38556; value", "bad (hidden) value"),
            ("got 害 :-)", "got (hidden) "),
        ] {
            assert_eq!(hide_input(output, input), shown);
            assert_eq!(hide_input(output, ""), output, "a program without input has nothing to quote");
        }
    }

    #[tokio::test]
    async fn a_program_that_cannot_start_fails_with_the_cause() {
        let folder = tempfile::tempdir().expect("a folder");
        let program = folder.path().join("program");
        let failure =
            async || run(&program, &[], &[], None, PROGRAM_MAX).await.expect_err("it cannot start").to_string();
        assert!(failure().await.starts_with("cannot be started: No such file"));
        write_program(&program, "#!/bin/sh\r\n").await;
        let why = failure().await;
        assert!(why.ends_with("or has a Windows line ending"), "{why}");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o600)).expect("it is ours");
        assert!(failure().await.starts_with("cannot be started: Permission denied"));
    }

    /// Waiting for that process would count as a failure, and the retries would call the person again.
    #[tokio::test]
    async fn a_process_that_the_program_leaves_behind_is_neither_awaited_nor_killed() {
        let folder = tempfile::tempdir().expect("a folder");
        let pid = folder.path().join("pid");
        for (code, expected) in [(0, Ok(())), (4, Err("failed (exit status: 4): no".to_owned()))] {
            let script = format!("sleep 600 & echo $! > {}; echo no >&2; exit {code}", pid.display());
            let ended = run_script(&script, Some("text"), PROGRAM_MAX).await;
            rustix::process::kill_process(read_pid(&pid).expect("it ran"), Signal::KILL).expect("it still runs");
            assert_eq!(ended, expected);
        }
    }

    #[tokio::test]
    #[ignore = "needs Linux"]
    async fn a_program_that_hangs_is_killed_with_its_children() {
        let folder = tempfile::tempdir().expect("a folder");
        let pid = folder.path().join("pid");
        let script = format!("sleep 600 & echo $! > {}; wait", pid.display());
        let why = run_script(&script, Some("text"), Duration::from_secs(2)).await.expect_err("it hangs");
        assert_eq!(why, "took longer than 2s, and was killed");
        let child = read_pid(&pid).expect("it ran");
        // A killed process may be there until its new parent has noticed.
        let state = || fs::read_to_string(format!("/proc/{}/stat", child.as_raw_nonzero())).unwrap_or_default();
        let deadline = Instant::now() + PROGRAM_MAX;
        while !state().is_empty() && !state().contains(") Z ") {
            assert!(Instant::now() < deadline, "the child still runs");
            tokio::task::yield_now().await;
        }
    }
}
