//! The layout of the help: the commands grouped by task, and examples.

use clap::{Command, CommandFactory as _};

use crate::cli::Cli;

/// The width of the help on a wide terminal, and in the reference page.
const COLUMNS_MAX: usize = 110;

/// The headings of `muniment --help`, each with its commands. A heading ends in "commands", by which
/// `tests/compat/interface.py` finds it.
const GROUPS: [(&str, &[&str]); 9] = [
    (
        "Everyday commands",
        &["waiting", "catalogue", "application", "authorisation", "access", "licence", "objection", "recall"],
    ),
    ("Record commands", &["record", "query", "receipt", "verify", "explore"]),
    ("Audit commands", &["finding", "case", "report", "flag", "tag", "audit", "checkpoint"]),
    ("Evidence commands", &["anchor", "evidence"]),
    ("Governance commands", &["proposal", "bureau", "party", "outside", "calendar", "retention", "hold"]),
    ("Operator commands", &["cluster", "member", "certificate", "key", "bridge"]),
    ("Setup commands", &["context", "trust", "mapping"]),
    ("Demo and test commands", &["demo", "bench", "generate"]),
    ("Shell commands", &["completions", "man"]),
];

/// Examples, each with its command. Lines have at most 78 columns, so a terminal of 80 does not wrap them.
const EXAMPLES: &[(&str, &str)] = &[
    ("catalogue publish", "muniment catalogue publish vaccinations --title Vaccinations --item date"),
    ("catalogue list", "muniment catalogue list 疫苗 --provider hefei"),
    ("application submit", "muniment application submit --data-set vaccinations --purpose care"),
    (
        "application approve",
        "muniment application approve --applicant bozhou --data-set vaccinations\n\
         muniment application approve 17 --quota 10000",
    ),
    (
        "authorisation grant",
        "muniment authorisation grant --to bozhou --data-set vaccinations \\\n  \
         --purpose care --until 2027-12-31",
    ),
    ("authorisation amend", "muniment authorisation amend 18 --until 2028-06-30"),
    ("authorisation revoke", "muniment authorisation revoke --to bozhou --data-set vaccinations"),
    ("waiting", "muniment waiting --conditional-days 5 -o csv"),
    ("objection raise", "muniment objection raise --data-set vaccinations --ground 'May is missing'"),
    ("recall issue", "muniment recall issue --to bozhou --due 2027-06-30 --reason 'Project ended'"),
    ("calendar propose", "muniment calendar propose 2026 --holiday 10-01..10-07 --working 10-10"),
    ("retention propose", "muniment --context hefei-admin retention propose --years 3"),
    (
        "hold set",
        "muniment hold set --data-set vaccinations --ground 'Pending lawsuit'\n\
         muniment hold set --authorisation 3 --ground 'Audit' --dry-run",
    ),
    ("hold lift", "muniment hold lift 17 --ground Settled"),
    ("record submit", "muniment record submit access.json --receipt receipt.txt"),
    (
        "record import",
        "muniment record import opmon.log --mapping xroad-opmon --dry-run\n\
         muniment record import access.log* --mapping nginx.toml --terminal web-1",
    ),
    (
        "record correct",
        "muniment record correct 17 rows 4 --reason 'Counted twice'\n\
         muniment record correct 17 consumer bozhou\n\
         muniment record correct 17 occurred-at '2026-12-16 09:30' --dry-run",
    ),
    ("record get", "muniment record get 3 -o json"),
    ("record list", "muniment record list --kind access_executed --since 2026-12 --limit 20"),
    (
        "query",
        "muniment query --provider bureau:hefei --since 2026-12 -o csv\n\
         muniment query --authorisation 3 --save uses.answer",
    ),
    ("receipt", "muniment receipt get 3 --out receipt.txt"),
    ("receipt get", "muniment receipt get 3 --out receipt.txt"),
    (
        "verify",
        "muniment verify receipt.txt --trust trust.json\n\
         muniment verify uses.answer --trust trust.json\n\
         muniment verify case.zip --trust trust.json --tsa-ca tsa.pem --report r.html",
    ),
    ("anchor", "muniment anchor note reply --tsa-ca tsa.pem"),
    (
        "evidence export",
        "muniment evidence export case.zip --authorisation 3 --tsa-ca tsa.pem\n\
         muniment evidence export case --leaf 17 --leaf 18 --stamps-by hefei",
    ),
    (
        "finding list",
        "muniment finding list --since 2026-12 --state open\nmuniment finding list --all --by-age",
    ),
    ("finding explain", "muniment finding explain 17 --text 'The grant was renewed a day late'"),
    ("finding deny", "muniment finding deny --claimant wuhu --type missing --text 'We never called'"),
    ("finding watch", "muniment finding watch --store store --metrics 127.0.0.1:9466"),
    (
        "case open",
        "muniment case open 17 18 --against bozhou --type outside-grant \\\n  \
         --answer-by 2027-01-15 --ground 'Used after the revocation'",
    ),
    ("authorisation review", "muniment authorisation review --at 2026-12-31 -o csv"),
    ("report reconcile", "muniment report reconcile --since 2026-12 --by bureau"),
    ("access check", "muniment access check --data-set vaccinations --purpose care"),
    (
        "access record",
        "muniment access record --data-set vaccinations --purpose care --exchange request-1 --rows 3",
    ),
    ("access refusals", "muniment access refusals muniment.log --mapping api.toml --totals"),
    (
        "licence check",
        "muniment licence check F-17 --issuer bozhou --at 2026-12-16\n\
         muniment licence check F-17 --issuer bozhou \\\n  \
         --record --system system:counter --mode shown --receipt receipt.txt",
    ),
    ("licence issue", "muniment licence issue F-17 --type food --until 2031-12-31 --keys tag-keys"),
    ("licence renew", "muniment licence renew F-17 --until 2036-12-31"),
    ("licence suspend", "muniment licence suspend F-17 --until 2027-03-31 --reason hygiene"),
    ("licence resume", "muniment licence resume F-17"),
    ("licence revoke", "muniment licence revoke F-17 --reason closed"),
    ("licence unknown", "muniment licence unknown --issuer bozhou --since 2026-12"),
    ("context", "muniment context list\nmuniment context use hefei"),
    (
        "context set",
        "muniment context set hefei --endpoint hefei.example:7443 --ca ca.pem \\\n  \
         --certificate service.pem --key service.key --trust trust.json --bureau 1",
    ),
    (
        "tag",
        "muniment tag keys tag-keys --from 2025\n\
         muniment tag --keys tag-keys --at 2026-12-16\n\
         muniment tag usage --keys tag-keys",
    ),
    ("explore", "muniment --context auditor explore"),
    ("explore who", "muniment explore who 42 --settings console.toml"),
    ("audit run", "muniment audit run\nmuniment audit run --dir wuhu/data --founding founding"),
    ("bridge", "muniment --context hefei bridge bridge.toml"),
    ("cluster status", "muniment --context hefei-admin cluster status"),
];

/// The whole command line. Its help wraps to the terminal.
pub(crate) fn command() -> Command {
    laid_out(|command| command.max_term_width(COLUMNS_MAX))
}

/// The command line with groups and examples. `set_width` says where a command's help wraps.
fn laid_out(set_width: fn(Command) -> Command) -> Command {
    let names = || GROUPS.into_iter().flat_map(|(_, names)| names.iter().copied());
    let root = set_width(Cli::command()).mut_subcommands(|command| {
        let position = names().position(|name| name == command.get_name());
        with_examples(command, "").display_order(position)
    });

    // clap has no headings for subcommands. It renders one aligned list, and the headings are inserted here.
    let summary = |name| Some(Command::new(name).about(root.find_subcommand(name)?.get_about()?.clone()));
    let list = set_width(Command::new("list")).subcommands(names().filter_map(summary));
    let list = list.disable_help_subcommand(true).help_template("{subcommands}").render_help();

    let style = root.get_styles().get_header();
    let mut entries = names();
    let mut groups = String::new();
    for line in list.ansi().to_string().lines() {
        let is_continuation = line.starts_with("   ");
        if !is_continuation
            && let Some(name) = entries.next()
            && let Some((heading, _)) = GROUPS.iter().find(|(_, names)| names[0] == name)
        {
            groups += &format!("\n{style}{heading}:{style:#}\n");
        }
        groups += &format!("{line}\n");
    }

    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{groups}\n\
         Run `muniment help COMMAND` for the details of a command.\n\n\
         {style}Options:{style:#}\n{{options}}{{after-help}}"
    );
    root.help_template(template)
}

/// Adds the examples to a command and its subcommands. `parents` is the words after `muniment` so far.
fn with_examples(mut command: Command, parents: &str) -> Command {
    let path = format!("{parents}{}", command.get_name());
    if let Some((_, lines)) = EXAMPLES.iter().find(|(of, _)| *of == path) {
        let style = *command.get_styles().get_header();
        command = command.after_help(format!("{style}Examples:{style:#}\n  {}", lines.replace('\n', "\n  ")));
    }
    command.mut_subcommands(|below| with_examples(below, &format!("{path} ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/cli.md");
    const INTRODUCTION: &str = "\
# Command line

This page is generated from `muniment --help`. To change it, edit the help text and run
`MUNIMENT_UPDATE_DOCS=1 cargo test -p muniment --bin muniment`. See [errors](errors.md) for the reasons that
a ledger returns, and the [glossary](../concepts.md#glossary) for terms.
";

    /// The help of a command and its subcommands. Global options appear only at the top.
    fn sections(command: &Command, name: &str, depth: usize) -> String {
        let shown = command.clone().bin_name(name).disable_help_subcommand(true).disable_help_flag(depth > 0);
        let mut shown = shown.term_width(COLUMNS_MAX).mut_args(|argument| argument.hide_env_values(true));
        let help = shown.render_long_help().to_string();
        let help = help.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
        let mut text = format!("\n{} {name}\n\n```text\n{help}\n```\n", "#".repeat(depth.max(1) + 1));
        let mut subcommands: Vec<&Command> = command.get_subcommands().collect();
        subcommands.sort_by_key(|below| below.get_display_order());
        for below in subcommands {
            text += &sections(below, &format!("{name} {}", below.get_name()), depth + 1);
        }
        text
    }

    #[test]
    fn the_reference_page_is_current() {
        let root = laid_out(|command| command.term_width(COLUMNS_MAX));
        let page = INTRODUCTION.to_owned() + &sections(&root, "muniment", 0);
        if std::env::var_os("MUNIMENT_UPDATE_DOCS").is_some_and(|value| value == "1") {
            std::fs::write(PAGE, &page).expect("the page is writable");
        }
        let is_current = std::fs::read_to_string(PAGE).is_ok_and(|found| found == page);
        assert!(is_current, "docs/reference/cli.md is out of date: rerun with MUNIMENT_UPDATE_DOCS=1");
    }

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let root = Cli::command();
        let mut all: Vec<&str> = root.get_subcommands().map(Command::get_name).collect();
        let mut grouped = GROUPS.map(|(_, names)| names).concat();
        all.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, all);
    }

    #[test]
    fn a_narrow_help_lists_each_command_under_its_heading() {
        let help = laid_out(|command| command.term_width(60)).render_help().to_string();
        for (heading, names) in GROUPS {
            let group = help.split("\n\n").find_map(|group| group.strip_prefix(&format!("{heading}:\n")));
            let lines = group.expect(heading).lines();
            let listed = lines.filter_map(|line| line[2..].split(' ').next()).filter(|name| !name.is_empty());
            assert_eq!(listed.collect::<Vec<_>>(), names, "{help}");
        }
    }

    #[test]
    fn global_options_follow_a_command_s_own_under_their_heading() {
        for path in ["record list", "authorisation grant", "verify"] {
            let line = format!("muniment {path} -h");
            let help =
                command().try_get_matches_from(line.split(' ')).expect_err("it prints help").to_string();
            let (own, global) = help.split_once("\nGlobal options:\n").expect(&help);

            assert!(own.contains("--output") && !global.contains("--output"), "{help}");
            for option in ["--config", "--context", "--deadline", "--stale"] {
                assert!(global.contains(option) && !own.contains(option), "{help}");
            }
        }
    }

    #[test]
    fn every_example_parses_and_is_in_the_help_of_its_command() {
        let root = command();
        for &(path, lines) in EXAMPLES {
            let shown = path.split(' ').try_fold(&root, Command::find_subcommand).expect(path);
            assert!(shown.get_after_help().is_some(), "{path}");
            for example in lines.replace("\\\n", "").lines() {
                assert!(example.contains(path), "{example}");
                let parts = example.split('\'').zip([false, true].into_iter().cycle());
                let words =
                    parts.flat_map(
                        |(part, is_quoted)| {
                            if is_quoted { vec![part] } else { part.split_whitespace().collect() }
                        },
                    );
                let parsed = root.clone().try_get_matches_from(words);
                parsed.unwrap_or_else(|error| panic!("{example}: {error}"));
            }
        }
    }
}
