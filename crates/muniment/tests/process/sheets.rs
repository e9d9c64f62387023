//! Importing a catalogue or grants, as a list has them or through a mapping.

mod formats;
mod histories;
mod looks;
mod mapped;
mod workbooks;
mod written;

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::ledger::{Ledger, json, munimentd};
use crate::muniment::{Ended, ended};

const GRANTS: &str =
    "leaf,state,grantor,grantee,data_sets,from,to,items,purposes,quota,processor,onward,basis,reason";
const CATALOGUE: &str = "data_set,provider,state,sharing,title,condition,items,modes,personal_data,reason";

/// Hefei, with the data set `births`, in Anhui's time zone.
struct Clerk(Ledger);

impl Clerk {
    fn new() -> Self {
        Self::among("2")
    }

    fn among(members: &str) -> Self {
        let clerk = Self(Ledger::of_members(members));
        clerk.ok("catalogue publish births --title 出生 --item date=日期 --item place");
        clerk
    }

    fn command(&self, bureau: &str, line: &str) -> Command {
        let mut command = self.0.command(bureau);
        command.args(line.split_whitespace()).env("TZ", "CST-8").current_dir(&self.0.dir);
        command
    }

    fn run(&self, line: &str) -> Ended {
        ended(&mut self.command("hefei", line))
    }

    fn ok(&self, line: &str) -> String {
        self.run(line).expect_code(0).stdout
    }

    fn write(&self, file: &str, text: impl AsRef<[u8]>) {
        fs::write(self.0.dir.join(file), text).unwrap();
    }

    fn import(&self, text: &str, options: &str) -> Ended {
        self.write("sheet.csv", text);
        self.run(&format!("record import sheet.csv {options}"))
    }

    /// The plan's steps, without their rows and warnings.
    fn plan(&self, text: &str, options: &str) -> Vec<Value> {
        let planned = json(&self.import(text, &format!("{options} --dry-run -o json")).expect_code(0));
        let step = |step: &Value| json!([step["action"], step["subject"], step["values"]]);
        planned["plan"].as_array().unwrap().iter().map(step).collect()
    }

    fn grants(&self) -> String {
        self.ok("authorisation list -o csv")
    }

    /// The flags of Bozhou's use of `births`.
    fn flags(&self, options: &str) -> Value {
        let check = format!("access check --data-set births {options} -o json");
        json(&ended(&mut self.command("bozhou", &check)))["flags"].clone()
    }
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected}\n{text}");
}

#[test]
fn the_guide_s_weekly_routine_runs() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care --until 2098-12-31");

    let guide = include_str!("../../../../docs/sharing.md");
    let step = |label: &str| {
        guide.split_once(&format!("```sh {label}\n")).unwrap().1.split_once("\n   ```").unwrap().0
    };
    let edit = "sed -i s/2098-12-31/2099-06-30/ grants.csv";
    let script = [step("export"), edit, &format!("{} --yes", step("import"))].join("\n");

    let path = format!("{}:/usr/bin:/bin", munimentd().parent().unwrap().display());
    let mut shell = Command::new("/bin/sh");
    shell.args(["-ec", &script]).env("PATH", path).env("MUNIMENT_CONFIG", clerk.0.config());
    let output = ended(shell.env("TZ", "CST-8").current_dir(&clerk.0.dir)).expect_code(0).stdout;

    assert_has(&output, "until 2098-12-31 -> from ");
    assert_has(
        &output,
        "Plan: 1 to amend. Rows: 0 unchanged, 0 in conflict, 0 skipped.\nWrote 1 of 1 records",
    );
    assert_has(&clerk.grants(), ",2099-06-30,");
    assert_has(&clerk.ok("record import catalogue.csv"), "Plan: no change. Rows: 1 unchanged");
}

#[test]
fn nothing_is_written_without_consent_or_beside_a_rejected_row() {
    let clerk = Clerk::new();
    let before = clerk.grants();
    let good = format!("{GRANTS}\n,,,bozhou,births,,,,care,,,,,\n");

    let unasked = clerk.import(&good, "").expect_code(2);
    assert_has(&unasked.stdout, "+ grant dataset:births to bozhou (sheet.csv: line 2)");
    assert_has(&unasked.stderr, "add --yes");

    for (row, expected) in [
        (",,,bozou,births,,,,aid,,,,,", "did you mean bozhou"),
        (",,,org:nobody,births,,,,aid,,,,,", "add --unlisted"),
        (",,,bozhou,birth,,,,aid,,,,,", "did you mean dataset:births"),
        (",,,bozhou,births,,,name,aid,,,,,", "no single item \"name\""),
        (",,,bozhou,births,,,,aid,0,,,,", "column `quota` has \"0\": give at least 1"),
        (",,,bozhou,births,,,,aid,1.000,,,,", "column `quota`"),
        (",,,bozhou,births,,3/4/2099,,aid,,,,,", "column `to` has \"3/4/2099\": expected a day"),
        (",,,bozhou,births,,2099-06-30 00:00:00,,aid,,,,,", "the whole day or none of it"),
        (",,,bozhou,births,,,,#REF!,,,,,", "a formula without a result"),
        (",,,bozhou,births,,,,;,,,,,", "leave it empty to allow all"),
        (",,,bozhou,births,,,,Any,,,,,", "leave it empty to allow all"),
        (",,,bozhou,births,,-,,aid,,,,,", "column `to`"),
        (",revokd,,bozhou,births,,,,aid,,,,,", "give in force, suspended or revoked"),
        (",expired,,bozhou,births,,,,aid,,,,,", "the end is not past"),
        ("77,,,bozhou,births,,,,aid,,,,,", "your bureau gave no such grant"),
        (",,,bozhou,births", "5 columns where the header has 14"),
        ("合计,,,,,,,,,\"1,250\",,,,", "a row of totals; remove it"),
    ] {
        let rejected = clerk.import(&format!("{good}{row}\n"), "--yes").expect_code(2);
        assert_has(&rejected.stderr, "sheet.csv: line 3");
        assert_has(&rejected.stderr, expected);
    }

    let renamed = clerk.import(&good.replace(",to,", ",有效期至,"), "--yes").expect_code(2);
    assert_has(&renamed.stderr, "no column `to`");
    assert_eq!(clerk.grants(), before);
}

#[test]
fn an_older_sheet_undoes_nothing() {
    let clerk = Clerk::new();
    let grant = |purposes: &str| {
        let line = format!("authorisation grant --to bozhou --data-set births {purposes} -o json");
        json(&clerk.run(&line).expect_code(0))["leaf"].clone()
    };
    let [revoked, suspended, amended, _] =
        ["--purpose a", "--purpose b", "--purpose c --purpose d", "--purpose e"].map(grant);
    let sheet = clerk.grants();

    clerk.ok(&format!("authorisation revoke {revoked}"));
    clerk.ok(&format!("authorisation suspend {suspended}"));
    clerk.ok(&format!("authorisation amend {amended} --purpose c"));

    let edited = sheet.replace("c; d", "c; d; g").replace(",e,", ",f,");
    let stderr = clerk.import(&edited, "--yes").expect_code(2).stderr;
    assert_has(&stderr, &format!("line 2: conflict: grant {revoked} was revoked"));
    assert_has(&stderr, &format!("line 3: conflict: grant {suspended} is suspended"));
    assert_has(&stderr, "line 4: conflict: the row may be older than");

    let is_covered = |purpose: &str| clerk.flags(&format!("--purpose {purpose}")) == json!([]);
    assert_eq!(
        ["a", "b", "c", "d", "e", "f", "g"].map(is_covered),
        [false, false, true, false, false, true, false]
    );
    assert_has(&clerk.import(GRANTS, "").expect_code(0).stdout, "Plan: no change");
}

#[test]
fn a_list_changes_only_what_its_author_has_seen() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care --quota 100");
    let old = clerk.grants();
    let old_catalogue = clerk.ok("catalogue list -o csv");

    clerk.import(&old.replace(",100,", ",50,"), "--yes").expect_code(0);
    for quota in [",100,", ",70,"] {
        assert_has(
            &clerk.import(&old.replace(",100,", quota), "--yes").expect_code(2).stderr,
            "would undo its `quota`",
        );
    }
    clerk.import(&old.replace(",care,100,", ",aid,50,"), "--yes").expect_code(0);
    clerk.import(&clerk.grants().replace(",50,", ",100,"), "--yes").expect_code(0);
    assert_has(&clerk.grants(), ",aid,100,");

    clerk.ok("catalogue publish deeds --title Deeds");
    clerk.ok("authorisation grant --to bozhou --data-set deeds --purpose audit --from 2026-01-01");
    let header = old.lines().next().unwrap();
    for sheet in [
        format!("{header}\n,,,bozhou,deeds,2026-01-01,,,audit,9,,,,,,\n"),
        format!("{old_catalogue}deeds,,,,Mine,,,,,,,\n"),
    ] {
        assert_has(&clerk.import(&sheet, "--yes").expect_code(2).stdout, "Plan: no change");
    }
}

#[test]
fn a_row_without_a_version_only_narrows() {
    let clerk = Clerk::among("3");
    clerk.ok("catalogue publish deeds --title Deeds");
    let row = ",,,bozhou,births,2026-01-01,2098-12-31,date,care,100,,no,,";
    let import = |row: &str| clerk.import(&format!("{GRANTS}\n{row}\n"), "--yes -o json");

    let leaf = json(&import(row).expect_code(0))["last_leaf"].clone();
    let before = clerk.grants();

    for (old, new, columns) in [
        ("2098-12-31,date,care,100", ",,,", "`to`, `items`, `purposes`, `quota`"),
        ("2098-12-31", "2099-01-01", "`to`"),
        ("date", "date; place", "`items`"),
        ("care,100", "aid,50", "`purposes`"),
        ("100", "101", "`quota`"),
        ("births", "births; deeds", "`data_sets`"),
        (",,no", ",wuhu,yes", "`processor`, `onward`"),
    ] {
        let draft = row.replace(old, new);

        for draft in [format!("{leaf}{draft}"), draft] {
            let stderr = import(&draft).expect_code(2).stderr;
            assert_has(
                &stderr,
                &format!("conflict: the row would allow more than the ledger does, in {columns}."),
            );
            assert_has(&stderr, &format!("`muniment authorisation amend {leaf}`"));
        }
    }
    assert_eq!(clerk.grants(), before);

    import(&row.replace("2098-12-31,date,care,100", "2097-12-31,date,care,50")).expect_code(0);
    clerk.import(&clerk.grants().replace(",care,50,", ",care,500,"), "--yes").expect_code(0);
    assert_has(&clerk.grants(), ",2097-12-31,date,care,500,");

    let entry = |cells: &str| clerk.import(&format!("{CATALOGUE}\nwills,,,{cells},\n"), "--yes");
    entry("conditional,Wills,by request,,,yes").expect_code(0);
    assert_has(
        &entry("unconditional,Wills,,,,no").expect_code(2).stderr,
        "in `sharing`, `condition`, `personal_data`. It has no `version`",
    );
    entry("not shared,Last wills,by request,,,yes").expect_code(0);
}

#[test]
fn a_list_has_the_days_that_a_clerk_would_type() {
    let clerk = Clerk::new();
    let periods = [
        ("2026/3/4,2097/12/31", "2026-03-04,2097-12-31"),
        ("2026/3/4 9:30,2097/12/31 17:00", "2026-03-04 09:30,2097-12-31 17:00"),
        (
            "2026-03-04T01:30:15Z,2097-12-31T09:00:00.250Z",
            "2026-03-04T09:30:15+08:00,2097-12-31T17:00:00.250+08:00",
        ),
    ];
    let rows = (0..)
        .zip(periods)
        .map(|(number, (typed, _))| format!(",,,bozhou,births,{typed},,use{number},,,,,\n"));
    clerk.import(&format!("{GRANTS}\n{}", String::from_iter(rows)), "--yes").expect_code(0);
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose last --until 9999-12-31");

    let listed = clerk.grants();
    for (_, expected) in periods {
        assert_has(&listed, &format!(",{expected},"));
    }

    // Lists of release 0.6.0 have every time in UTC.
    let in_utc = listed
        .replace(periods[0].1, "2026-03-03T16:00:00.000Z,2097-12-31T16:00:00.000Z")
        .replace(periods[1].1, "2026-03-04T01:30:00.000Z,2097-12-31T09:00:00.000Z");
    assert_has(&in_utc, ",9999-12-31T16:00:00.000Z,");

    for sheet in [listed, in_utc] {
        assert_has(&clerk.import(&sheet, "").expect_code(0).stdout, "Plan: no change. Rows: 4 unchanged");
    }
}

#[test]
fn a_file_has_the_same_fault_with_and_without_a_mapping() {
    let clerk = Clerk::new();
    clerk.write("mapping.toml", mapped::GRANTS.replace("\"until\"", "\"to\""));
    let good = format!("{GRANTS}\n,,,bozhou,births,2026-01-01,,,care,,,,,\n");

    for (file, expected) in [
        (Vec::new(), "has no rows"),
        (b"\xef\xbb\xbf\r\n".to_vec(), "has no rows"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0".to_vec(), "Excel 97-2003 workbook"),
        (b"<html><table></table></html>".to_vec(), "an HTML or XML document"),
        (format!("{good},,,bozhou,births,2026").into(), "line 3: 6 columns where the header has 14"),
        (format!("{good}总计：,,,,,,,,,7,,,,\n").into(), "line 3: a row of totals"),
        (good.replace("basis", "To").into(), "unique column names"),
        (
            [good.as_bytes(), b",,,bozhou,births,2026-01-01,,,\xd2\xbd\xc1\xc6,,,,,\n"].concat(),
            "line 3: not UTF-8",
        ),
    ] {
        clerk.write("sheet.csv", file);

        for options in ["", "--mapping mapping.toml"] {
            assert_has(
                &clerk.run(&format!("record import sheet.csv {options}")).expect_code(2).stderr,
                expected,
            );
        }
    }
}

#[test]
fn a_copy_of_a_confidential_row_is_confidential() {
    let clerk = Clerk(Ledger::of_members("3 --sample"));
    clerk.ok("catalogue publish secret --title Secret --confidential wuhu");
    clerk.ok("authorisation grant --to bozhou --data-set secret --purpose spying --confidential wuhu");

    let entry = clerk.ok("catalogue list secret -o csv").replace("dataset:secret", "hidden");
    let grants = clerk.ok("authorisation list --given -o csv");
    let (_, row) = grants.lines().last().unwrap().split_once(',').unwrap();

    for sheet in [entry, format!("{grants},{}\n", row.replace("spying", "prying"))] {
        let leaf = &json(&clerk.import(&sheet, "--yes -o json").expect_code(0))["last_leaf"];
        assert_has(&clerk.ok(&format!("record get {leaf} -o json")), "HIDDEN");
    }
}

#[test]
fn no_other_cell_holds_back_a_revocation() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births");

    let sheet = clerk.grants().replace("in force", "Revoked").replace(",open,", ",soon,");
    let imported =
        clerk.import(&sheet.replace(",no,,,", ",no,,call 340104199001010017,"), "--yes").expect_code(0);
    assert_has(&imported.stdout, "note: the reason is left out");
    assert_has(&clerk.grants(), ",revoked,");
}

#[test]
fn a_change_between_the_plan_and_the_answer_wins() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care");
    clerk.write("sheet.csv", clerk.grants().replace(",care,", ",care; aid,"));

    let import = format!("{} --context hefei record import sheet.csv", env!("CARGO_BIN_EXE_muniment"));
    let mut terminal = Command::new("script");
    terminal
        .args(["-qec", &import, "/dev/null"])
        .env("MUNIMENT_CONFIG", clerk.0.config())
        .current_dir(&clerk.0.dir);
    let mut asking = terminal.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();

    let mut lines = BufReader::new(asking.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("Go on?")));
    clerk.ok("authorisation amend --to bozhou --data-set births --quota 5");
    writeln!(asking.stdin.as_mut().unwrap(), "y").unwrap();

    assert_has(&String::from_iter(lines), "somebody has changed this since the plan was made");
    assert_eq!(asking.wait().unwrap().code(), Some(2));
    assert_has(&clerk.grants(), ",care,5,");
}

#[test]
fn ordinary_variants_give_the_clean_sheet_s_plan() {
    let clerk = Clerk::new();
    let sheets = [
        (
            format!(
                "{GRANTS}\n,in force,,bozhou,births,2026-03-04,2099-12-31,date; place,aid; care,12000,,yes,a b,\n"
            ),
            vec![
                ("2026-03-04", "2026/3/4"),
                ("2026-03-04", "2026/3/4 0:00"),
                ("2099-12-31", "2099年12月31日"),
                ("2099-12-31", "2099.12.31"),
                ("aid; care", "care、aid"),
                ("aid; care", "\"care, aid,\""),
                ("aid; care", "\"care\naid\""),
                ("date; place", "日期；place"),
                ("12000", "\"12,000\""),
                ("12000", "12000.0"),
                ("12000", "１２０００"),
                ("2099-12-31", "２０９９／１２／３１"),
                ("in force", " In Force "),
                (",births,", ",出生,"),
                (",,bozhou", ",hefei,bureau:bozhou"),
                ("leaf,state", "Leaf,STATE"),
            ],
        ),
        (
            format!(
                "{CATALOGUE}\ndeeds,,,not shared,Deeds,a b,name=姓名、曾用名; plot,file; interface,yes,\n"
            ),
            vec![
                ("not shared", "Not-Shared"),
                ("not shared", "不予共享"),
                ("file; interface", "Interface、FILE"),
                ("deeds,,,", "dataset:deeds,hefei,Published,"),
                (
                    "; plot,file; interface,yes,\n",
                    ",file; interface,yes,\ndeeds,,,not shared,Deeds,a b,plot,interface; file,yes,\n",
                ),
            ],
        ),
    ];

    for (clean, changes) in sheets {
        let expected = clerk.plan(&clean, "");
        assert_eq!(expected.len(), 1);

        let common = [
            (",yes,", ",TRUE,"),
            (",yes,", ",是,"),
            ("a b", "\"a\r\nb\""),
            ("\n", "\r\n"),
            ("\n", ",note\n"),
        ];
        let replaced = changes.iter().chain(&common).map(|(old, new)| clean.replace(old, new));
        let framed = [
            format!("\u{feff}2026年台账,,\n\n{clean},,,\n"),
            clean.trim_end().to_owned(),
            clean.replace(',', "\t"),
            clean.replace("; ", "；").replace(',', ";"),
        ];

        for variant in replaced.chain(framed) {
            assert_ne!(variant, clean);
            assert_eq!(clerk.plan(&variant, ""), expected, "{variant}");
        }
    }
}

#[test]
fn a_list_of_entries_updates_and_withdraws_only_the_bureau_s_own() {
    let clerk = Clerk::new();
    clerk.ok("catalogue publish deeds --title Deeds --condition old");
    ended(&mut clerk.command("bozhou", "catalogue publish herbs --title Herbs")).expect_code(0);
    let sheet = clerk.ok("catalogue list -o csv");

    for line in [
        "catalogue publish lab --title Lab --provider org:lab --unlisted",
        "authorisation grant --to hefei --data-set lab",
    ] {
        ended(&mut clerk.command("bozhou", line)).expect_code(0);
    }
    assert_has(&clerk.import(&clerk.grants(), "").expect_code(0).stdout, "1 skipped");

    let edited = sheet.replace("; place", "; ward=科室").replace("Herbs", "Mine");
    let imported = clerk.import(&edited, "--yes").expect_code(0).stdout;
    assert_has(&imported, "date (日期), place -> date (日期), ward (科室)");
    assert_has(&imported, "Plan: 1 to update. Rows: 1 unchanged, 0 in conflict, 1 skipped.");

    clerk.ok("catalogue update deeds --sharing not-shared");
    assert_has(&clerk.import(&edited, "--yes").expect_code(2).stderr, "would undo its `sharing`");

    let withdrawn = edited.replace("deeds,hefei,published", "deeds,hefei,withdrawn");
    clerk.import(&withdrawn, "--yes").expect_code(0);
    assert_has(&clerk.import(&edited, "--yes").expect_code(2).stderr, "dataset:deeds was withdrawn");
    assert_has(&clerk.ok("catalogue list --all"), "Herbs");
}

#[test]
fn more_new_grants_of_one_grantee_than_a_batch_holds_are_all_written() {
    let clerk = Clerk::new();
    let rows = String::from_iter(
        (0..2_100).map(|number| format!(",,,bozhou,births,2026-01-01,,,use{number},,,,,\n")),
    );
    let sheet = format!("{GRANTS}\n{rows}");

    assert_eq!(json(&clerk.import(&sheet, "--yes -o json").expect_code(0))["appended"], 2_100);
    assert_eq!(clerk.plan(&sheet, ""), [] as [Value; 0]);
}
