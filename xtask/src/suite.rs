//! `cargo xtask test`: the parts of the test run.

use std::path::Path;
use std::process::ExitCode;

use crate::part::Outcome;
use crate::{
    advisories, applications, clients, compat, explorer, gateway, kubernetes, lanes, lints, monitoring,
    outbox, province, rust, scenarios, tools, verifier, version,
};

/// A part that can be run by its name.
struct Part {
    name: &'static str,
    about: &'static str,
    /// Runs it in the project's root.
    run: fn(&Path) -> Outcome,
}

const fn part(name: &'static str, run: fn(&Path) -> Outcome, about: &'static str) -> Part {
    Part { name, about, run }
}

/// Every part. Those that no lane runs run only on demand.
const PARTS: &[Part] = &[
    part("tools", tools::install_all, "install the linters and the test runner"),
    part("build", rust::build, "compile the programs and all tests"),
    part("format", lints::format, "rustfmt"),
    part(
        "version",
        version::check,
        "the version in libraries, examples, overlays and docs against Cargo.toml",
    ),
    part("lints", lints::rust, "clippy"),
    part("scripts", lints::scripts, "ruff, mypy, shellcheck, gofmt and go vet"),
    part("workflows", lints::workflows, "actionlint on the GitHub workflows"),
    part("site", crate::site::check, "the manual as a web site, and its links"),
    part("licences", lints::licences, "licences and sources of all dependencies"),
    part("proto", compat::proto, "buf lint, and buf breaking against every release"),
    part("rust", rust::shared, "Rust tests that can share the machine"),
    part("rust-alone", rust::alone, "Rust tests that need the machine to themselves, one at a time"),
    part("doctests", rust::doctests, "examples in Rust documentation"),
    part("compat", compat::released, "the current programs against what releases stored and offered"),
    part("verifier", verifier::run, "an independent verifier in Python against the Rust one"),
    part("c2sp", verifier::c2sp, "checkpoints and proofs under Go's transparency log libraries"),
    part("go", clients::go, "the Go library against real members"),
    part("java", clients::java, "the Java library against real members, and javac -Xlint"),
    part("scenarios", scenarios::test, "the retry policy's scenarios against all three libraries"),
    part("outbox", outbox::test, "the Go and Java outboxes against PostgreSQL, MariaDB and real members"),
    part("gateway", gateway::test, "the bridge, alone and with nginx, Traefik and syslog-ng"),
    part("monitoring", monitoring::test, "the alerts about findings and cases, with watchers and Prometheus"),
    part(
        "province",
        province::short,
        "five bureaus with services, gateways and faults, against a known truth",
    ),
    part("compat-clients", compat::libraries, "releases' Go and Java programs with the current libraries"),
    part(
        "web-sources",
        explorer::sources,
        "Prettier, tsc and ESLint, and the embedded pages against their sources",
    ),
    part(
        "web-verifier",
        explorer::verifier,
        "the TypeScript verifier on the vectors and against the Rust one",
    ),
    part(
        "web",
        explorer::browser,
        "the explorer, the console and the verifier in Chromium, against real members",
    ),
    part("archive", compat::archive, "the archive's contents, and its examples against its libraries"),
    part("compilers", clients::compile_ahead, "compile what the Go and Java parts need"),
    part("lab", kubernetes::prepare, "install what `manifests` needs"),
    part(
        "manifests",
        kubernetes::manifests,
        "the image, the rendered manifests, and the operator's guide on systemd",
    ),
    part("kubernetes", kubernetes::run, "the manifests, alerts and operator's guide on a running Kubernetes"),
    part("rustdoc", lints::rustdoc, "links and markup in Rust documentation"),
    part(
        "deploy",
        kubernetes::deploy,
        "`munimentd setup deploy` with all extras, on Kubernetes; needs micromamba",
    ),
    part("soak", rust::soak, "long repetitions of the simulation, seeded traffic, kills and power cuts"),
    part("province-long", province::long, "five larger runs of `province`, which start on release 0.3.0"),
    part("upgrade", compat::upgrade, "a rolling upgrade from the last release under load"),
    part("format-8001", compat::format_8001, "export and verify ledgers written by commit 30fe4a2"),
    part("package", compat::package, "the demo from the release archive and after cargo install"),
    part(
        "spring",
        applications::others,
        "the Java libraries on Java 11, and with more of Spring Boot and gRPC",
    ),
    part("outbox-long", outbox::long, "kills and restores of the numbered outbox of release 0.3.0"),
    part("mysql", outbox::mysql, "the Go and Java outboxes against MySQL; needs micromamba"),
    part("advisories", advisories::check, "known vulnerabilities of dependencies; needs the internet"),
];

pub(crate) fn usage() -> String {
    let list = |in_full_run: bool| -> String {
        let parts = PARTS.iter().filter(|part| lanes::parts().any(|name| name == part.name) == in_full_run);
        parts.map(|part| format!("\n  {:<14} {}", part.name, part.about)).collect()
    };
    format!(
        "usage: cargo xtask test [PART...]\n\nParts of a full run:{}\n\nOn demand only:{}",
        list(true),
        list(false)
    )
}

/// Runs the parts named one after another, or else the full run, and ends with a line for each part.
pub(crate) fn run(names: &[&str]) -> Result<ExitCode, String> {
    let find = |name: &&str| {
        PARTS
            .iter()
            .find(|part| part.name == *name)
            .ok_or_else(|| format!("unknown part {name:?}\n\n{}", usage()))
    };
    let parts = names.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let root = tools::root();
    let summary: Vec<(&str, Outcome)> = if parts.is_empty() {
        let summary = lanes::run(&root)?;
        let left_out =
            PARTS.iter().map(|part| part.name).filter(|part| lanes::parts().all(|name| name != *part));
        println!("ON DEMAND, NOT RUN: {}", left_out.collect::<Vec<_>>().join(", "));
        summary
    } else {
        let summary = parts.iter().map(|part| (part.name, (part.run)(&root))).collect();
        // Maven ends its output without a line end.
        println!("\nprocessor time: {}", lanes::processor_time());
        summary
    };
    for (name, outcome) in &summary {
        println!("{name}: {outcome}");
    }
    Ok(if summary.iter().all(|(_, outcome)| outcome.is_green()) {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_run_has_every_part_once_but_those_on_demand() {
        let mut named: Vec<&str> = lanes::parts()
            .chain([
                "kubernetes",
                "rustdoc",
                "deploy",
                "soak",
                "province-long",
                "upgrade",
                "format-8001",
                "package",
                "spring",
                "outbox-long",
                "mysql",
                "advisories",
            ])
            .collect();
        let mut parts: Vec<&str> = PARTS.iter().map(|part| part.name).collect();
        named.sort_unstable();
        parts.sort_unstable();
        assert_eq!(named, parts);
    }
}
