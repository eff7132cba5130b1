//! What breaks silently, checked by machine: dependencies that point the wrong way, sources of chance and time in the core,
//! floats where numbers are decided, files that do not say what they are, leftovers.
//!
//! Each rule is a function from a source text to what is wrong with it, so that each can be shown to catch something.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "what a test cannot go on without fails it"
)]

use std::fs;
use std::path::{Path, PathBuf};

/// The modules, each of which uses only those above it. `src/lib.rs` says the same, with what each of them owns.
const LAYERS: &[&str] = &[
    "scale",
    "limits",
    "features",
    "canary",
    "probe",
    "float",
    "bytes",
    "ordered",
    "sort",
    "fields",
    "checksum",
    "compression",
    "time",
    "job",
    "value",
    "btree",
    "runs",
    "expression",
    "partiql",
    "error",
    "table",
    "request",
    "sigv4",
    "rows",
    "replica",
    "store",
    "metrics",
    "cluster",
    "executor",
    "live",
    "global",
    "lab",
    "request_log",
    "shard",
    "sync",
    "region",
    "transfer",
    "persistence",
    "archive",
    "database",
    "opfs",
    "http",
    "js",
    "sim",
];

/// The modules of `src/cluster`, each of which uses only those above it. `src/cluster/mod.rs` has the same list.
const CLUSTER_LAYERS: &[&str] = &[
    "slots",
    "topology",
    "message",
    "runtime",
    "consumers",
    "admission",
    "contributors",
    "router",
    "transaction",
    "admin",
    "counters",
    "expiry",
    "fast_path",
    "faults",
    "inspect",
    "changes",
    "recording",
    "snapshot",
    "restore",
    "backup",
    "date",
    "snapshot_read",
    "suspended",
    "paging",
    "in_place",
    "restart",
    "fill",
    "local",
    "deliver",
];

/// The first of them that may use `Cluster` and the other names in the cluster's root. Those above it are plain actors.
const FIRST_WITH_CLUSTER: &str = "admin";

/// The central types, each with the only module that may implement it. A new feature gets a type of its own.
const CENTRAL_TYPES: &[(&str, &str)] = &[("Cluster", "cluster"), ("Region", "region"), ("Database", "database")];

/// Words that bring in chance, time or the outside world, and the one module that may say some of them.
const FORBIDDEN: &[(&str, Option<&str>)] = &[
    ("HashMap", None),
    ("HashSet", None),
    ("RandomState", None),
    ("SystemTime", None),
    ("Instant", None),
    ("getrandom", None),
    ("thread_rng", None),
    ("std::thread", None),
    ("std::env", None),
    ("std::fs", None),
    ("std::net", None),
    ("std::process", None),
    ("wasm_bindgen", Some("js")),
    ("js_sys", Some("js")),
    ("web_sys", Some("js")),
    ("todo!", None),
    ("unimplemented!", None),
    ("dbg!", None),
    ("println!", None),
];

/// Files that may touch floats: where numbers come from JavaScript or go to it, which decides nothing, and where vectors are
/// scored, which decides what a search returns, in the same order of the same additions everywhere.
const FLOATS: &[&str] = &[
    "cluster/inspect/describe.rs",
    "cluster/runtime/network.rs",
    "cluster/inspect/events.rs",
    "cluster/inspect/watch.rs",
    "float.rs",
    "region/mod.rs",
    "request/capacity/mod.rs",
    "request/respond/capacity.rs",
    "request/tree/read.rs",
    "request/tree/tests.rs",
    "request/tree/write.rs",
    "time.rs",
    "value/vector/mod.rs",
    "value/vector/nearest.rs",
    "value/vector/score.rs",
    "value/vector/tests.rs",
];

/// Files above `replica` that may hold a tree of rows.
const ROW_TREES: &[&str] = &["cluster/consumers/ttl/expiry_queue.rs", "region/footprints.rs"];

/// A source file: its path below `src`, and its lines without comments.
struct Source<'a> {
    path: &'a str,
    text: &'a str,
}

impl<'a> Source<'a> {
    fn module(&self) -> &'a str {
        let first = self.path.split('/').next().unwrap_or(self.path);
        first.strip_suffix(".rs").unwrap_or(first)
    }
    /// Lines of code, numbered from one.
    fn code(&self) -> impl Iterator<Item = (usize, &'a str)> + use<'a> {
        let lines = self.text.lines().enumerate();
        lines.map(|(at, line)| (at + 1, line.split("//").next().unwrap_or_default()))
    }
    fn says(&self, word: &str) -> Vec<usize> {
        self.code()
            .filter(|(_, line)| contains_word(line, word))
            .map(|(at, _)| at)
            .collect()
    }
}

/// True if `word` stands in `line` by itself, not as a part of a longer name.
fn contains_word(line: &str, word: &str) -> bool {
    let part_of_name = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + word.len()..].chars().next();
        !before.is_some_and(part_of_name) && !after.is_some_and(part_of_name)
    })
}

fn layering(source: &Source<'_>) -> Vec<String> {
    let place = |module: &str| LAYERS.iter().position(|layer| *layer == module);
    let Some(own) = place(source.module()) else {
        return vec![format!("{}: module {} is in no layer", source.path, source.module())];
    };
    let mut faults = Vec::new();
    for (at, line) in source.code() {
        for (start, _) in line.match_indices("crate::") {
            let rest = &line[start + "crate::".len()..];
            let used: String = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
            match place(&used) {
                Some(used_place) if used_place <= own => {}
                Some(_) => faults.push(format!(
                    "{}:{at}: {} uses {used}, which is below it",
                    source.path,
                    source.module()
                )),
                None => faults.push(format!("{}:{at}: crate::{used} is no module", source.path)),
            }
        }
    }
    faults
}

fn cluster_layering(source: &Source<'_>) -> Vec<String> {
    let Some(path) = source.path.strip_prefix("cluster/").filter(|path| *path != "mod.rs") else {
        return Vec::new();
    };
    let modules: Vec<&str> = path
        .trim_end_matches(".rs")
        .trim_end_matches("/mod")
        .split('/')
        .collect();
    let layer = |module: &str| CLUSTER_LAYERS.iter().position(|layer| *layer == module);
    let Some(own) = layer(modules[0]) else {
        return vec![format!("{}: module {} is in no layer", source.path, modules[0])];
    };
    let roots = ["crate::cluster::".to_owned(), "super::".repeat(modules.len())];
    let mut faults = Vec::new();
    for (at, line) in source.code().take_while(|(_, line)| *line != "#[cfg(test)]") {
        for rest in roots.iter().flat_map(|root| line.split(root.as_str()).skip(1)) {
            // A list in braces may name several modules.
            let count = if rest.starts_with('{') { usize::MAX } else { 1 };
            let names = rest
                .split(|c: char| !c.is_alphanumeric() && c != '_')
                .filter(|name| !name.is_empty());
            let used = names
                .take(count)
                .map(|name| layer(name).or(layer(FIRST_WITH_CLUSTER)))
                .max();
            if used.flatten().is_none_or(|used| used > own) {
                faults.push(format!("{}:{at}: {} uses a later layer", source.path, modules[0]));
            }
        }
    }
    faults
}

/// Whether a file has an inherent `impl` block of a type.
fn implements(source: &Source<'_>, name: &str) -> bool {
    source.code().any(|(_, line)| {
        let path = line.strip_prefix("impl ").and_then(|rest| rest.strip_suffix(" {"));
        path.is_some_and(|path| !path.contains(" for ") && path.rsplit("::").next() == Some(name))
    })
}

fn foreign_impls(source: &Source<'_>) -> Vec<String> {
    let foreign = CENTRAL_TYPES.iter().filter(|(_, module)| *module != source.module());
    foreign
        .filter(|(name, ..)| implements(source, name))
        .map(|(name, module)| format!("{}: only {module} may add methods to {name}", source.path))
        .collect()
}

fn forbidden_words(source: &Source<'_>) -> Vec<String> {
    let mut faults = Vec::new();
    for (word, allowed_in) in FORBIDDEN {
        // `snowglobe/core` borrows JavaScript's float parser.
        let is_exempt = (source.path, *word) == ("float.rs", "wasm_bindgen");
        if *allowed_in != Some(source.module()) && !is_exempt {
            let lines = source.says(word);
            faults.extend(lines.iter().map(|at| format!("{}:{at}: {word}", source.path)));
        }
    }
    faults
}

fn floats(source: &Source<'_>) -> Vec<String> {
    if source.module() == "js" || FLOATS.contains(&source.path) {
        return Vec::new();
    }
    let lines = ["f32", "f64"].into_iter().flat_map(|word| source.says(word));
    lines.map(|at| format!("{}:{at}: a float", source.path)).collect()
}

/// `std`'s sorts weigh kilobytes for every type that is sorted; `src/sort.rs` has one for all. Tests and the simulator are not shipped.
fn sorts(source: &Source<'_>) -> Vec<String> {
    if source.path == "sort.rs" || source.module() == "sim" || source.path.ends_with("tests.rs") {
        return Vec::new();
    }
    let calls = [
        ".sort(",
        ".sort_by(",
        ".sort_by_key(",
        ".sort_by_cached_key(",
        ".sort_unstable",
    ];
    let lines = source
        .code()
        .filter(|(_, line)| calls.iter().any(|call| line.contains(call)));
    lines
        .map(|(at, _)| format!("{}:{at}: a sort of std's", source.path))
        .collect()
}

/// Above `replica`, rows are held as a `TableSnapshot`. The exceptions index rows by TTL, index queued writes, or check replicas.
fn row_trees(source: &Source<'_>) -> Vec<String> {
    let mut up_to_replica = LAYERS.iter().take_while(|layer| **layer != "store");
    if up_to_replica.any(|layer| *layer == source.module())
        || source.module() == "sim"
        || ROW_TREES.contains(&source.path)
    {
        return Vec::new();
    }
    let lines = source.says("Tree<Row>").into_iter();
    lines
        .map(|at| format!("{}:{at}: use TableSnapshot, not a tree of rows", source.path))
        .collect()
}

/// A file's tests, where they are a file of their own, belong to what they test.
fn heading(source: &Source<'_>) -> Vec<String> {
    if source.text.starts_with("//! ") || source.path.ends_with("tests.rs") {
        Vec::new()
    } else {
        vec![format!("{}: does not say what it owns", source.path)]
    }
}

/// Comments are checked too.
fn leftovers(source: &Source<'_>) -> Vec<String> {
    let lines = source.text.lines().enumerate();
    lines
        .filter(|(_, line)| {
            ["TODO", "FIXME", "XXX", "HACK"]
                .iter()
                .any(|word| contains_word(line, word))
        })
        .map(|(at, _)| format!("{}:{}: a leftover", source.path, at + 1))
        .collect()
}

const RULES: &[fn(&Source<'_>) -> Vec<String>] = &[
    layering,
    cluster_layering,
    foreign_impls,
    forbidden_words,
    floats,
    sorts,
    row_trees,
    heading,
    leftovers,
];

fn visit(directory: &Path, root: &Path, check: &mut impl FnMut(&Source<'_>)) {
    let mut entries: Vec<_> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    entries.sort();
    for path in entries {
        if path.is_dir() {
            visit(&path, root, check);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let below = path.strip_prefix(root).unwrap().to_str().unwrap().replace('\\', "/");
            check(&Source {
                path: &below,
                text: &text,
            });
        }
    }
}

fn root() -> std::path::PathBuf {
    PathBuf::from("src")
}

#[test]
fn the_source_is_tidy() {
    let (mut faults, mut files) = (Vec::new(), 0);
    visit(&root(), &root(), &mut |source| {
        // The crate's root only declares modules, and the allocator is a crate of its own.
        if source.path != "lib.rs" && source.module() != "allocator" {
            faults.extend(RULES.iter().flat_map(|rule| rule(source)));
        }
        files += 1;
    });
    assert!(files > 50, "the source was not found");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn every_layer_is_a_module_and_every_module_has_a_layer() {
    check_layers("lib.rs", LAYERS);
    check_layers("cluster/mod.rs", CLUSTER_LAYERS);
}

fn check_layers(file: &str, order: &[&str]) {
    let text = fs::read_to_string(root().join(file)).unwrap();
    let mut declared: Vec<&str> = text
        .lines()
        .filter_map(|line| line.strip_prefix("pub mod ").or(line.strip_prefix("mod ")))
        .filter_map(|line| line.strip_suffix(';'))
        .collect();
    let mut layers = order.to_vec();
    declared.sort_unstable();
    layers.sort_unstable();
    assert_eq!(declared, layers);
    let described = text
        .lines()
        .filter_map(|line| line.strip_prefix("//! | `")?.split('`').next());
    assert_eq!(
        described.collect::<Vec<_>>(),
        order,
        "the table in {file} lists the layers in order"
    );
}

#[test]
fn every_exception_is_still_needed() {
    let mut unneeded = FLOATS.to_vec();
    visit(&root(), &root(), &mut |source| {
        if !source.says("f32").is_empty() || !source.says("f64").is_empty() {
            unneeded.retain(|path| *path != source.path);
        }
    });
    assert!(unneeded.is_empty(), "{unneeded:?} touch no float");
}

/// Folders that a path of the repository begins with.
const FOLDERS: &[&str] = &[
    "bench/",
    "docs/",
    "examples/",
    "pkg-config/",
    "scripts/",
    "src/",
    "tests/",
    "www/",
];

/// What a build writes among these: a clean clone has none of it yet.
const BUILT: &str = "www/dist";

/// The paths in backquotes, without the name of a test behind them and without patterns.
fn paths(document: &str) -> impl Iterator<Item = &str> {
    let quoted = document.split('`').skip(1).step_by(2);
    quoted
        .map(|quoted| quoted.split("::").next().unwrap_or(quoted))
        .filter(|path| FOLDERS.iter().any(|folder| path.starts_with(folder)))
        .filter(|path| !path.contains(['*', ' ']) && *path != BUILT)
}

/// The files that a document links to, without the heading inside them.
fn links(document: &str) -> impl Iterator<Item = &str> {
    let targets = document.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    targets
        .filter(|target| !target.contains("://"))
        .filter_map(|target| target.split('#').next())
        .filter(|file| !file.is_empty())
}

/// The pages that describe the project: those in the root, and all below `docs`.
fn documents(repository: &Path) -> Vec<PathBuf> {
    let folders = [
        "",
        "docs",
        "docs/guide",
        "docs/preview",
        "docs/reference",
        "docs/internals",
    ];
    let files = folders
        .iter()
        .flat_map(|folder| fs::read_dir(repository.join(folder)).unwrap());
    files
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .collect()
}

#[test]
fn files_that_the_documents_name_exist() {
    let repository = Path::new(".");
    for document in documents(repository) {
        let text = fs::read_to_string(&document).unwrap();
        for path in paths(&text) {
            assert!(repository.join(path).exists(), "{} names {path}", document.display());
        }
        for link in links(&text) {
            let target = document.with_file_name(link);
            assert!(target.exists(), "{} links to {link}", document.display());
        }
    }
    assert_eq!(
        paths("`src/a.rs::b`, `tests/**/*.mjs`, `src` and `npm test`").collect::<Vec<_>>(),
        ["src/a.rs"]
    );
    assert_eq!(
        links("[a](a.md), [b](../b.md#part), [c](#part) and [d](https://d.example)").collect::<Vec<_>>(),
        ["a.md", "../b.md"]
    );
}

#[test]
fn each_rule_catches_what_it_is_for() {
    let wrong = |path, text| -> usize { RULES.iter().map(|rule| rule(&Source { path, text }).len()).sum() };
    assert_eq!(wrong("value/mod.rs", "//! Values.\nuse crate::limits;\n"), 0);
    assert_eq!(wrong("value/mod.rs", "//! Values.\nuse crate::cluster::Cluster;\n"), 1);
    assert_eq!(wrong("value/mod.rs", "//! Values.\nuse crate::helpers;\n"), 1);
    assert_eq!(
        wrong("cluster/router/a.rs", "//! A.\nuse crate::cluster::runtime::Runtime;\n"),
        0
    );
    assert_eq!(wrong("cluster/router/a.rs", "//! A.\nuse super::Router;\n"), 0);
    assert_eq!(
        wrong("cluster/router/a.rs", "//! A.\nuse super::super::admin::Admin;\n"),
        1
    );
    assert_eq!(wrong("cluster/router/mod.rs", "//! A.\nuse super::Cluster;\n"), 1);
    assert_eq!(
        wrong("cluster/admin/mod.rs", "//! A.\nuse super::{Cluster, router};\n"),
        0
    );
    assert_eq!(
        wrong("cluster/admin/mod.rs", "//! A.\nuse super::{Cluster, faults};\n"),
        1
    );
    assert_eq!(wrong("cluster/helpers.rs", "//! Helpers.\n"), 1);
    assert_eq!(wrong("cluster/deliver.rs", "//! A.\nimpl Cluster {\n}\n"), 0);
    assert_eq!(wrong("http/mod.rs", "//! A.\nimpl crate::cluster::Cluster {\n}\n"), 1);
    assert_eq!(wrong("helpers.rs", "//! Helpers.\n"), 1);
    assert_eq!(
        wrong("value/mod.rs", "//! Values.\nuse std::collections::HashMap;\n"),
        1
    );
    assert_eq!(
        wrong("value/mod.rs", "//! Values.\nlet now = std::time::Instant::now();\n"),
        1
    );
    assert_eq!(
        wrong(
            "value/mod.rs",
            "//! Values.\n// A HashMap would do.\nlet instance = 1;\n"
        ),
        0
    );
    assert_eq!(wrong("value/mod.rs", "//! Values.\nfn f(x: f64) {}\n"), 1);
    assert_eq!(wrong("time.rs", "//! Time.\nfn f(x: f64) {}\n"), 0);
    assert_eq!(wrong("table/mod.rs", "//! Tables.\nnames.sort_unstable();\n"), 1);
    assert_eq!(wrong("cluster/admin/a.rs", "//! A.\nstruct A(Vec<Tree<Row>>);\n"), 1);
    assert_eq!(wrong("replica/a.rs", "//! A.\nstruct A(Tree<Row>);\n"), 0);
    assert_eq!(wrong("table/tests.rs", "names.sort();\n"), 0);
    assert_eq!(wrong("js/mod.rs", "//! JS.\nuse wasm_bindgen::JsValue;\n"), 0);
    assert_eq!(wrong("value/mod.rs", "//! Values.\nuse wasm_bindgen::JsValue;\n"), 1);
    assert_eq!(wrong("value/mod.rs", "use crate::limits;\n"), 1);
    assert_eq!(wrong("value/mod.rs", "//! Values.\n// TODO: all of it\n"), 1);
}
