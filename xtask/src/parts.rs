//! Every part that `cargo xtask test` can run.

use std::path::Path;

use crate::part::Outcome;
use crate::{
    advisories, analytics, applications, bench, clients, codegen, compat, explorer, gateway, kubernetes,
    lints, monitoring, object_store, outbox, packaging, pages, province, rust, scenarios, site, tools,
    verifier, version,
};

/// A part that can be run by its name.
pub(crate) struct Part {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// Runs it in the project's root.
    pub(crate) run: fn(&Path) -> Outcome,
    /// What it installs inside the checkout.
    pub(crate) local_tools: &'static [&'static str],
    /// What it installs on the machine, with apt-get.
    pub(crate) system_tools: &'static [&'static str],
}

impl Part {
    const fn local(self, local_tools: &'static [&'static str]) -> Self {
        Self { local_tools, ..self }
    }

    const fn system(self, system_tools: &'static [&'static str]) -> Self {
        Self { system_tools, ..self }
    }

    /// Whether it only compiles. If that fails, the parts after it would repeat the same errors.
    pub(crate) fn is_build(&self) -> bool {
        matches!(self.name, "build" | "build-long")
    }
}

const fn part(name: &'static str, run: fn(&Path) -> Outcome, about: &'static str) -> Part {
    Part { name, about, run, local_tools: &[], system_tools: &[] }
}

const NEXTEST: &str = "cargo-nextest";
const NPM: &str = "the explorer's npm packages";
const PYTHON: &str = "Python libraries";
const GO_TOOLS: &str = "protoc-gen-go and grpcurl";
const LAB: &str = "the packages of tests/packaging/kubernetes/lab";
const DATABASES: &[&str] = &["PostgreSQL", "MariaDB", "faketime"];
const PROVINCE: &[&str] = &["PostgreSQL", "MariaDB", "faketime", "nginx", "syslog-ng", "restic"];

pub(crate) const PARTS: &[Part] = &[
    // Preparation.
    part("tools", tools::install_all, "install the tools of the other parts ahead of time")
        .local(&[NEXTEST, "the linters", "SeaweedFS", "oauth2-proxy", "Glewlwyd"])
        .system(&["restic", "binutils", "the servers and the browser of `integrations`"]),
    part("compilers", clients::compile_ahead, "compile the Go and Java code ahead of time")
        .local(&[GO_TOOLS]),
    part("build", rust::build, "compile the programs and all tests"),
    part("build-long", rust::build_long, "compile the programs of the long groups, partly optimised"),
    part("lab", kubernetes::prepare, "install what `manifests` needs").local(&["Kubernetes"]).system(&[LAB]),
    // Lints.
    part("version", version::check, "the copies of the version against Cargo.toml"),
    part("format", lints::format, "rustfmt"),
    part("pages", pages::check, "links and translations").local(&[NEXTEST]),
    part("proto", compat::proto, "buf lint, and buf breaking against every release").local(&["buf"]),
    part("licences", lints::licences, "licences and sources of all dependencies").local(&["cargo-deny"]),
    part("site", site::check, "the manual as a web site, and its links").local(&["mdbook"]),
    part("workflows", lints::workflows, "the GitHub workflows").local(&["actionlint", "shellcheck"]),
    part("generated", codegen::check, "what `cargo xtask generate` writes").local(&["buf", GO_TOOLS]),
    part("web-sources", explorer::sources, "Prettier, tsc, ESLint, and the embedded pages").local(&[NPM]),
    part("scripts", lints::scripts, "Python, shell and Go").local(&["ruff", "mypy", "shellcheck", PYTHON]),
    part("lints", lints::rust, "clippy"),
    part("rustdoc", lints::rustdoc, "links and markup in Rust documentation"),
    part("advisories", advisories::check, "known vulnerabilities of dependencies; needs the internet")
        .local(&["vulnerability scanners"]),
    // Rust.
    part("rust-quick", rust::quick, "the crates, a few simulated runs, the tutorial and the demo")
        .local(&[NEXTEST]),
    part("rust-slow", rust::slow, "the crates' exhaustive tests of damage and determinism").local(&[NEXTEST]),
    part("doctests", rust::doctests, "examples in Rust documentation"),
    part("rust-cluster", rust::cluster, "real nodes, clusters in one process, and the simulation")
        .local(&[NEXTEST]),
    part("rust-alone", rust::alone, "real nodes that need the machine to themselves").local(&[NEXTEST]),
    part("rust-medium", rust::medium, "the tests of the group `cluster` that every commit must pass")
        .local(&[NEXTEST]),
    part("rust-cli", rust::cli, "the command line against real members")
        .local(&[NEXTEST, "SeaweedFS"])
        .system(&["restic", "faketime", "LibreOffice"]),
    part("soak", rust::soak, "long repetitions of the simulation, seeded traffic, kills and power cuts")
        .local(&[NEXTEST]),
    part("object-store", object_store::test, "members with their state on disk, under kills and damage"),
    // Libraries and verifiers.
    part("web-verifier", explorer::verifier, "the TypeScript verifier against the Rust one").local(&[NPM]),
    part("c2sp", verifier::c2sp, "checkpoints and proofs under Go's transparency log libraries"),
    part("go", clients::go, "the Go library against real members").local(&[GO_TOOLS]),
    part("java", clients::java, "the Java library against real members, and javac -Xlint"),
    // Integrations.
    part("scenarios", scenarios::test, "the retry policy's scenarios against all three libraries")
        .system(&["HAProxy"]),
    part("outbox", outbox::test, "the Go and Java outboxes against PostgreSQL, MariaDB and real members")
        .system(DATABASES),
    part("mysql", outbox::mysql, "the Go and Java outboxes against MySQL; needs micromamba")
        .local(&["MySQL"])
        .system(DATABASES),
    part("gateway", gateway::test, "the bridge, alone and with nginx, Traefik and syslog-ng")
        .local(&["Traefik"])
        .system(&["nginx", "syslog-ng", "faketime"]),
    part("store-bench", bench::store::test, "a small run of `bench store`, for its counts")
        .local(&[PYTHON])
        .system(&["faketime"]),
    part("export", analytics::export, "the Parquet export in DuckDB, and kills of it and of the audit")
        .local(&[PYTHON])
        .system(&["faketime"]),
    part("spark", analytics::spark, "the export's queries on a Spark cluster").local(&[PYTHON, "Spark"]),
    part("monitoring", monitoring::test, "the alerts about findings and cases").local(&["Prometheus"]),
    part("web", explorer::browser, "the explorer, the console and the verifier in Chromium")
        .local(&[NPM, "oauth2-proxy", "Glewlwyd"])
        .system(&["Chromium", "Glewlwyd's libraries", "faketime", "pdftotext"]),
    part("province", province::short, "six bureaus with gateways and faults, against a known truth")
        .local(&[PYTHON])
        .system(PROVINCE),
    part("province-long", province::long, "three runs of `province` on a large ledger")
        .local(&[PYTHON])
        .system(PROVINCE),
    part("spring", applications::others, "the Java libraries with older versions of Spring Boot and gRPC")
        .system(&["PostgreSQL"]),
    // Releases and packages.
    part("stored", compat::stored, "each release's stored ledger opens"),
    part("released", compat::released, "the current programs against what releases stored and offered")
        .local(&[PYTHON]),
    part("compat-clients", compat::libraries, "releases' Go and Java programs with the current libraries")
        .system(DATABASES),
    part("upgrade", compat::upgrade, "a rolling upgrade from each release under load"),
    part("large-ledger", compat::large_ledger, "16 to 32 real members, in a release build"),
    part("format-8001", compat::format_8001, "export and verify ledgers written by commit 30fe4a2"),
    part("archive", packaging::archive, "the archive's contents, and its examples against its libraries")
        .local(&[PYTHON])
        .system(&["PostgreSQL", "binutils"]),
    part("package", packaging::package, "the demo from the release archive and after cargo install")
        .local(&[PYTHON])
        .system(&["binutils"]),
    part("overlay", packaging::overlay, "the options of `setup deploy` for Kubernetes, without a cluster"),
    part("manifests", kubernetes::manifests, "the image, the manifests, and the operator's guide on systemd")
        .local(&[PYTHON, "Kubernetes", "oauth2-proxy"])
        .system(&[LAB, "buildah", "binutils", "restic"]),
    part("kubernetes", kubernetes::run, "the manifests, alerts and operator's guide on a running Kubernetes")
        .local(&[PYTHON, "Kubernetes", "Prometheus"])
        .system(&[LAB, "buildah", "binutils"]),
    part("deploy", kubernetes::deploy, "`setup deploy` with all extras, on Kubernetes; needs micromamba")
        .local(&[PYTHON, "Kubernetes", "SeaweedFS", "oauth2-proxy", "Glewlwyd"])
        .system(&[LAB, "buildah", "binutils", "restic", "Glewlwyd's libraries"]),
];
