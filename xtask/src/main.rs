//! The project's own commands: demo, tests, packages, and earlier releases.
//!
//! Uses the standard library only, so that it builds and starts in seconds on a fresh machine.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command line speaks on its streams")]

mod advisories;
mod analytics;
mod applications;
mod bench;
mod clients;
mod codegen;
mod compat;
mod dev_ledger;
mod dist;
mod example;
mod explorer;
mod files;
mod flags;
mod format_8001;
mod fuzz;
mod gateway;
mod groups;
mod image;
mod kubernetes;
mod lints;
mod monitoring;
mod object_store;
mod outbox;
mod packaging;
mod pages;
mod part;
mod parts;
mod province;
mod python;
mod release;
mod runner;
mod rust;
mod scenarios;
mod site;
mod suite;
mod third_party;
mod tools;
mod verifier;
mod version;

use std::path::PathBuf;
use std::process::{Command, ExitCode};

use clients::Language;

const USAGE: &str = "usage: cargo xtask <command>

  demo [OPTIONS]   build and run all scenes of `muniment demo` (options are passed on; try --help)
  dev [OPTIONS]    build and run `munimentd dev`, a local ledger of three bureaus (try --help)
  gateway          show a real nginx that serves a consumer until its grant is revoked (needs Python)
  test [NAME...]   run the quick tests, or the groups and parts named (try --help)
  lint             run the formatters, linters and type checkers (needs Go, Node.js and Python)
  fuzz [TARGET...] fuzz the parsers, five minutes each (needs a C++ compiler and Go; try --help)
  example go|java  build a library's example outside the checkout, and run it against a new ledger
  scenarios ...    play some retry scenarios against the client libraries (try --help)
  bench NAME...    run benchmarks, with the programs of the archive (try --help)
  dist             build an archive with the programs, client libraries, man pages, mappings and manifests
  image [--debug]  build the container image, with release programs or those of the long tests
  release COMMIT   build the programs of an earlier commit from git history, and print their directory
  format-8001 ...  export a ledger of disk format 8001, or verify its receipts (try --help)
  explorer         rebuild the web pages that `muniment` embeds, from explorer/ (needs Node.js)
  site             build the manual as a web site with search, in target/site/html (needs Python)
  generate         regenerate clients/go/gen from proto/, and the copies of the version and of xtask/flags.txt";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let own = |name: &str| tools::programs().map(|programs| Command::new(programs.join(name)));
    let done = match arguments[..] {
        ["demo", ref options @ ..] if !options.iter().any(|option| option.starts_with("--scenes")) => {
            run(own("muniment"), &[&["demo", "--scenes", "1-8"], options].concat())
        }
        ["demo", ..] => run(own("muniment"), &arguments),
        ["dev", ..] => run(own("munimentd"), &arguments),
        ["gateway"] => run(gateway::demo(&tools::root()), &[]),
        ["test" | "lint", .., "--help" | "-h"] => help(&suite::usage()),
        ["test", ref names @ ..] => suite::run(names),
        ["lint", ..] => suite::run(&arguments),
        [runner::CHILD_COMMAND, name] => runner::run_as_child(name),
        ["fuzz", .., "--help" | "-h"] => help(fuzz::USAGE),
        ["fuzz", ref options @ ..] => match fuzz::Options::parse(options) {
            Ok(options) => fuzz::run(&tools::root(), &options),
            Err(error) => Ok(misused(&format!("{error}\n\n{}", fuzz::USAGE))),
        },
        ["example", "go"] => example::run(Language::Go).map(|()| ExitCode::SUCCESS),
        ["example", "java"] => example::run(Language::Java).map(|()| ExitCode::SUCCESS),
        ["scenarios", ref options @ ..] => run(scenarios::play(&tools::root()), options),
        ["bench", "clients"] => bench::clients::run().map(|()| ExitCode::SUCCESS),
        ["bench", "outbox"] => run(outbox::measure(&tools::root()), &[]),
        ["bench", "links", ref options @ ..] => run(scenarios::measure(&tools::root()), options),
        ["bench", "gateway", ref options @ ..] => run(gateway::measure(&tools::root()), options),
        ["bench", "registry", ref options @ ..] => run(bench::registry(&tools::root()), options),
        ["bench", "large", ref options @ ..] => run(bench::large(&tools::root(), options), options),
        ["bench", "store", ref options @ ..] => run(bench::store::measure(&tools::root(), options), options),
        ["bench", .., "--help" | "-h"] => help(bench::USAGE),
        ["bench", ref options @ ..] => match bench::Options::parse(options) {
            Ok(options) => bench::run(&options).map(|()| ExitCode::SUCCESS),
            Err(error) => Ok(misused(&format!(
                "{error}

{}",
                bench::USAGE
            ))),
        },
        ["explorer"] => explorer::rebuild(&tools::root()).map(|()| ExitCode::SUCCESS),
        ["dist"] => print(dist::build()),
        ["image"] => print(image::build(image::Build::Release)),
        ["image", "--debug"] => print(image::build(image::Build::Debug)),
        ["release", commit] if !commit.starts_with('-') => print(release::programs(commit)),
        ["format-8001", .., "--help" | "-h"] => help(format_8001::USAGE),
        ["format-8001", "export", ref options @ ..] if !options.is_empty() => {
            run(format_8001::export(), options)
        }
        ["format-8001", "verify", ref options @ ..] if !options.is_empty() => {
            run(format_8001::verify(), options)
        }
        ["format-8001", ..] => Ok(misused(format_8001::USAGE)),
        ["site"] => site::build(&tools::root()).map(|()| ExitCode::SUCCESS),
        ["generate"] => version::replace(&tools::root())
            .and_then(|()| flags::replace(&tools::root()))
            .and_then(|()| codegen::replace_go(&tools::root()))
            .map(|()| ExitCode::SUCCESS),
        [.., "--help" | "-h"] => help(USAGE),
        _ => Ok(misused(USAGE)),
    };
    done.unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::FAILURE
    })
}

/// Runs a program to its end, and passes its exit code on.
fn run(command: Result<Command, String>, arguments: &[&str]) -> Result<ExitCode, String> {
    let mut command = command?;
    let status = command.args(arguments).status();
    let status =
        status.map_err(|error| format!("{} can't be run: {error}", command.get_program().display()))?;
    Ok(ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1)))
}

/// Prints where something was built.
fn print(built: Result<PathBuf, String>) -> Result<ExitCode, String> {
    help(&built?.display().to_string())
}

fn help(text: &str) -> Result<ExitCode, String> {
    println!("{text}");
    Ok(ExitCode::SUCCESS)
}

fn misused(usage: &str) -> ExitCode {
    eprintln!("{usage}");
    ExitCode::from(2)
}
