//! The static program, and the package with it. The program is linked from the libraries that `cargo test` has built already, which takes
//! two seconds; `scripts/package.sh` alone would build all of them again.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::run;

/// What `src/main.rs` imports.
const IMPORTED: [&str; 4] = ["plainsong", "plainsong_platform", "plainsong_server", "rustix"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Where this test makes its files.
pub fn folder() -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("package");
    std::fs::create_dir_all(&folder).expect("the target directory can be written");
    folder
}

/// The program with the C library in it.
pub fn static_program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        let program = folder().join("plainsong");
        let libraries = libraries();
        let mut link = Command::new("rustc");
        link.args([
            "src/main.rs",
            "--crate-name=plainsong",
            "--edition=2024",
            "-Ctarget-feature=+crt-static",
            "-Cstrip=symbols",
        ]);
        link.arg("-o").arg(&program).current_dir(root());
        for (name, file) in &libraries {
            link.arg("-L").arg(file.parent().expect("it is in a folder"));
            if IMPORTED.contains(&name.as_str()) {
                link.arg("--extern").arg(format!("{name}={}", file.display()));
            }
        }
        run(&mut link);
        program
    })
}

/// The name and the file of each library that this test was built with. Only cargo knows which they are. It builds nothing, and prints one
/// object a line.
fn libraries() -> Vec<(String, PathBuf)> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["test", "--no-run", "--offline", "--test=package", "--message-format=json"]).current_dir(root());
    // What cargo tells tests about their package. Build scripts of some libraries watch these variables, and would run again.
    let told = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in std::env::vars().filter(|(name, _)| told(name)) {
        cargo.env_remove(name);
    }
    // `.ci/tests` sets this one for the test harness.
    cargo.env_remove("RUSTC_BOOTSTRAP");
    let library_of = |message: serde_json::Value| {
        let mut files = message["filenames"].as_array()?.iter().filter_map(serde_json::Value::as_str);
        let file = files.find(|file| file.ends_with(".rlib") || file.ends_with(".so"))?;
        Some((message["target"]["name"].as_str()?.to_owned(), PathBuf::from(file)))
    };
    run(&mut cargo).lines().filter_map(|line| library_of(serde_json::from_str(line).ok()?)).collect()
}

/// The Debian package with this program.
pub fn package() -> &'static Path {
    static PACKAGE: OnceLock<PathBuf> = OnceLock::new();
    PACKAGE.get_or_init(|| {
        let package = folder().join("plainsong.deb");
        let mut script = Command::new(root().join("scripts/package.sh"));
        run(script.args(["--fast", "--output"]).arg(&package).env("PLAINSONG", static_program()));
        package
    })
}
