//! Joins a script and all that it imports into one file, so that a browser needs one request for them.
//!
//! The code stays as it is written. Each module becomes a function that returns its exports, and runs after the modules that it
//! imports. Only these statements are understood, each at the start of a line:
//!
//! - `import { a, b as c } from './x.js';`, on one line or several, and `import './x.js';`
//! - `export` before `const`, `class`, `function` or `async function`, with one name
//! - in a service worker, `importScripts('x.js', 'y.js');`
//!
//! Any other import or export, a missing file or name, and a cycle of imports are errors that fail the build.

use std::collections::BTreeMap;

/// The source of each script, by its path below `assets`.
pub type Scripts<'a> = BTreeMap<&'a str, &'a str>;

/// The variable of the joined script that holds the exports of each module.
const MODULES: &str = "joinedModules";
const DECLARATIONS: [&str; 4] = ["const ", "class ", "function ", "async function "];

/// Bundles the script `entry` and everything that it imports into one script. The error is a sentence that says what
/// cannot be bundled.
pub fn join(entry: &str, scripts: &Scripts<'_>) -> Result<String, String> {
    let source = find(entry, scripts)?;
    if !source.lines().any(|line| line.starts_with("import ")) {
        return inline_imported_scripts(source, scripts);
    }
    let output = format!("const {MODULES} = {{}};\n");
    let mut joiner = Joiner { scripts, exports: BTreeMap::new(), importers: Vec::new(), output };
    joiner.add_module(entry)?;
    Ok(joiner.output)
}

fn find<'a>(path: &str, scripts: &Scripts<'a>) -> Result<&'a str, String> {
    scripts.get(path).copied().ok_or_else(|| format!("{path} is imported, but does not exist"))
}

/// Replaces each call of `importScripts` in a classic script with the scripts that it names.
fn inline_imported_scripts(source: &str, scripts: &Scripts<'_>) -> Result<String, String> {
    let mut output = String::new();
    for line in source.lines() {
        if line.starts_with("importScripts(") {
            for path in line.split('\'').skip(1).step_by(2) {
                output += &format!("\n// ======== {path}\n{}\n", find(path, scripts)?);
            }
        } else {
            output += line;
            output.push('\n');
        }
    }
    Ok(output)
}

/// The state of joining the modules of one entry point.
struct Joiner<'a> {
    scripts: &'a Scripts<'a>,
    /// The exported names of each module that is in `output`.
    exports: BTreeMap<String, Vec<&'a str>>,
    /// The chain of modules that are being added, from the entry point on.
    importers: Vec<String>,
    output: String,
}

impl Joiner<'_> {
    /// Appends a module to the output, after the modules that it imports, unless it is there already.
    fn add_module(&mut self, path: &str) -> Result<(), String> {
        if self.exports.contains_key(path) {
            return Ok(());
        }
        if self.importers.iter().any(|importer| importer == path) {
            return Err(format!("the imports form a cycle: {} -> {path}", self.importers.join(" -> ")));
        }
        self.importers.push(path.to_owned());
        let mut imports = String::new();
        let mut body = String::new();
        let mut names = Vec::new();
        let mut lines = find(path, self.scripts)?.lines();
        while let Some(line) = lines.next() {
            if line.starts_with("import ") {
                let mut statement = line.to_owned();
                while !statement.contains(';') {
                    statement += lines.next().ok_or_else(|| format!("{path}: `{line}` does not end with `;`"))?;
                }
                imports += &self.add_import(path, &statement)?;
                continue;
            }
            let declaration = line.strip_prefix("export ");
            if let Some(declaration) = declaration {
                names.push(declared_name(declaration).ok_or_else(|| format!("{path}: cannot join `{line}`"))?);
            }
            body += declaration.unwrap_or(line);
            body.push('\n');
        }
        self.importers.pop();

        let list = names.join(", ");
        self.output += &format!(
            "\n// ======== {path}\n{MODULES}['{path}'] = (() => {{\n{imports}{body}return {{ {list} }};\n}})();\n"
        );
        self.exports.insert(path.to_owned(), names);
        Ok(())
    }

    /// Adds the module that an import statement of `importer` names, and returns the code that replaces the statement.
    fn add_import(&mut self, importer: &str, statement: &str) -> Result<String, String> {
        let unsupported = || format!("{importer}: cannot join `{statement}`");
        let (clause, rest) = statement["import ".len()..].split_once('\'').ok_or_else(unsupported)?;
        let (relative, _) = rest.split_once('\'').ok_or_else(unsupported)?;
        let path = resolve(importer, relative).ok_or_else(unsupported)?;
        self.add_module(&path)?;
        if clause.is_empty() {
            return Ok(String::new());
        }

        let list = clause.strip_prefix('{').and_then(|list| list.strip_suffix("} from ")).ok_or_else(unsupported)?;
        let mut bindings = Vec::new();
        for item in list.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let name = item.split_once(" as ").map_or(item, |(name, _)| name);
            if !self.exports[&path].contains(&name) {
                return Err(format!("{importer} imports `{name}`, which {path} does not export"));
            }
            bindings.push(item.replace(" as ", ": "));
        }
        Ok(format!("const {{ {} }} = {MODULES}['{path}'];\n", bindings.join(", ")))
    }
}

/// Returns the name that a declaration introduces, or `None` if it is not one of [`DECLARATIONS`] with a plain name.
fn declared_name(declaration: &str) -> Option<&str> {
    let rest = DECLARATIONS.iter().find_map(|keyword| declaration.strip_prefix(keyword))?;
    let is_in_name = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == '$';
    rest.split(|letter| !is_in_name(letter)).next().filter(|name| !name.is_empty())
}

/// Returns the path that `relative` names from the file `importer`, or `None` if it leads out of `assets`.
fn resolve(importer: &str, relative: &str) -> Option<String> {
    let mut segments: Vec<_> = importer.split('/').collect();
    segments.pop();
    for segment in relative.split('/') {
        match segment {
            "." => {}
            ".." => _ = segments.pop()?,
            name => segments.push(name),
        }
    }
    Some(segments.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join_main(scripts: &[(&str, &str)]) -> Result<String, String> {
        join("main.js", &scripts.iter().copied().collect())
    }

    #[test]
    fn each_module_appears_once_and_before_its_importers() {
        let joined = join_main(&[
            ("main.js", "import {\n  $,\n  run as go,\n} from './a/one.js';\nimport './two.js';\ngo($); // Why.\n"),
            (
                "a/one.js",
                "import { Two } from '../two.js';\nexport const $ = new Two();\nexport async function run() {}",
            ),
            ("two.js", "export class Two {}\n"),
            ("unused.js", "export const unused = 1;\n"),
        ]);
        let expected = "const joinedModules = {};

// ======== two.js
joinedModules['two.js'] = (() => {
class Two {}
return { Two };
})();

// ======== a/one.js
joinedModules['a/one.js'] = (() => {
const { Two } = joinedModules['two.js'];
const $ = new Two();
async function run() {}
return { $, run };
})();

// ======== main.js
joinedModules['main.js'] = (() => {
const { $, run: go } = joinedModules['a/one.js'];
go($); // Why.
return {  };
})();
";
        assert_eq!(joined.as_deref(), Ok(expected));
    }

    #[test]
    fn a_classic_script_gets_its_imported_scripts_in_place() {
        let joined = join_main(&[
            ("main.js", "a();\nimportScripts('b.js', 'x/c.js');\nd();"),
            ("b.js", "b();"),
            ("x/c.js", "c();"),
        ]);
        assert_eq!(joined.as_deref(), Ok("a();\n\n// ======== b.js\nb();\n\n// ======== x/c.js\nc();\nd();\n"));
    }

    #[test]
    fn modules_that_cannot_be_joined_safely_cause_an_error() {
        for (main, other, error) in [
            ("import './gone.js';", "", "gone.js is imported, but does not exist"),
            ("import '../a.js';", "", "cannot join"),
            ("import './a.js'", "", "does not end with `;`"),
            ("import a from './a.js';", "", "cannot join"),
            ("import * as a from './a.js';", "", "cannot join"),
            ("import { b } from './a.js';", "export const a = 1, b = 2;", "which a.js does not export"),
            ("import './a.js';", "export let a = 1;", "cannot join `export let"),
            ("import './a.js';", "export const { a } = b;", "cannot join `export const {"),
            ("import './a.js';", "import './main.js';", "cycle: main.js -> a.js -> main.js"),
        ] {
            let found = join_main(&[("main.js", main), ("a.js", other)]).expect_err(main);
            assert!(found.contains(error), "{found}");
        }
    }
}
