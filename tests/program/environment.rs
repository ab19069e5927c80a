//! The environment variables that replace settings. `tests/package/containers.rs` uses them in containers.

use std::fs;
use std::process::Command;

const SINGLE: &str = "replicas: [{id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001, web_port: 8001}]";
const EXPOSED: &str = "replicas: [{id: 1, host: 127.0.0.1, bind: 0.0.0.0, port: 5001, internal_port: 7001}]";
const IMAGE: (&str, &str) = ("PLAINSONG_AS_OWNER", "1");

/// Runs a command in a folder with this config, and returns its exit code and both outputs.
fn run(config: &str, variables: &[(&str, &str)], command: &str) -> (i32, String) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    fs::write(folder.path().join("config.yaml"), config).expect("written");
    let mut program = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    program.args(command.split(' ')).current_dir(folder.path()).envs(variables.iter().copied());
    let output = program.output().expect("the program starts");
    (output.status.code().expect("it exits"), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into())
}

#[test]
fn the_url_has_an_effect_only_in_the_image() {
    let url = ("PLAINSONG_URL", "https://chat.example");
    assert!(run(SINGLE, &[IMAGE, url], "check-config").1.contains("browsers https://chat.example"));
    assert!(run(SINGLE, &[url], "check-config").1.contains("browsers http://127.0.0.1:8001"));
    assert!(run(SINGLE, &[IMAGE, ("PLAINSONG_URL", "")], "check-config").1.contains("browsers http://127.0.0.1:8001"));
}

#[test]
fn the_secret_of_the_environment_completes_a_config_and_is_not_printed() {
    let secret = ("PLAINSONG_SECRET", "9f86d081884c7d659a2feaa0c55ad015");
    assert_eq!(run(EXPOSED, &[], "check-config").0, 78);
    let (code, summary) = run(EXPOSED, &[secret], "check-config");
    assert!(code == 0 && summary.contains("secret in PLAINSONG_SECRET"), "{summary}");
    let (code, printed) = run(EXPOSED, &[secret], "check-config --print");
    assert!(code == 0 && !printed.contains(secret.1), "{printed}");
}

#[test]
fn a_replica_refuses_a_bad_variable_and_names_the_cause() {
    for (variable, command, exit, cause) in [
        (("PLAINSONG_URL", "localhost:8001"), "server -i 1", 78, "PLAINSONG_URL is"),
        (("PLAINSONG_SECRET", "changemechangeme"), "server -i 1", 78, "PLAINSONG_SECRET repeats a few"),
        (("PLAINSONG_SECRET_FILE", "/run/none/secret"), "server -i 1", 78, "/run/none/secret"),
        (("PLAINSONG_GENERATE_SECRET", "yes"), "server -i 1", 78, "write 1 or 0"),
        (("PLAINSONG_ID", "one"), "server", 2, "invalid value 'one'"),
        (("PLAINSONG_ID", "7"), "server", 78, "7"),
        (("PLAINSONG_ID", "1"), "server -i 9", 78, "9"),
    ] {
        let (code, said) = run(SINGLE, &[IMAGE, variable], command);
        assert!(code == exit && said.contains(cause), "{variable:?}: {code}: {said}");
    }
}
