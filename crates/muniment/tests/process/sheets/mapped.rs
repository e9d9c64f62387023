//! Sheets in a bureau's own layout.

use serde_json::json;

use super::{Clerk, assert_has};

pub(super) const GRANTS: &str = r#"name = "grants"
format = "csv"
kind = "authorisation_granted"
historic = true
[record]
occurred_at = { field = "from", offset = "+08:00" }
[body]
grantor = { constant = "bureau:hefei" }
grantee = { constant = "bureau:bozhou" }
data_sets = { constant = "dataset:births" }
purposes = { field = "purposes", optional = true }
valid.from = { field = "from", offset = "+08:00" }
valid.to = { field = "until", offset = "+08:00", unlikely = true, optional = true, no_end = ["长期"] }
"#;
const CATALOGUE: &str = r#"name = "catalogue"
format = "csv"
kind = "catalogue_published"
historic = true
[record]
occurred_at = { field = "published", offset = "+08:00" }
[body]
data_set = { template = "dataset:{title}" }
provider = { constant = "bureau:hefei" }
title = { field = "title" }
share_class = { constant = "conditional" }
condition = { field = "condition" }
personal_data = { field = "personal" }
items = { field = "item" }
"#;
const STATUS: &str = r#"status = { field = "status", values = { "有效" = "valid", "暂停" = "suspended", "撤销" = "revoked" } }"#;
const WRITE: &str = "--mapping mapping.toml --yes";

fn with(mapping: &str) -> Clerk {
    let clerk = Clerk::new();
    clerk.write("mapping.toml", mapping);
    clerk
}

fn grants(rows: &str) -> String {
    format!("purposes,from,until\n{rows}\n")
}

#[test]
fn a_revoked_grant_does_not_return_with_its_edited_row() {
    let clerk = with(GRANTS);
    clerk.import(&grants("care,2026-01-01 09:30:15,"), WRITE).expect_code(0);
    assert!(clerk.plan(&grants("care,2026/1/1 9:30,"), WRITE).is_empty());
    clerk.ok("authorisation revoke --to bozhou --data-set births");

    for row in ["care,2026/1/1 9:30,", "care、aid,2026/1/1,", "care,2025-06-01,2099-01-01"] {
        assert_has(&clerk.import(&grants(row), WRITE).expect_code(2).stderr, "revoked");
        assert_ne!(clerk.flags("--purpose care"), json!([]), "{row}");
    }
}

#[test]
fn a_row_amends_the_grant_with_its_start_and_doubles_no_other() {
    let clerk = with(GRANTS);
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care --from 2026-01-01 --quota 7");

    for row in ["care,2026-02-01,", "aid,2026-01-01,"] {
        assert_has(
            &clerk.import(&grants(row), WRITE).expect_code(2).stderr,
            "gives this grantee this data too",
        );
    }

    clerk.import(&clerk.grants().replace(",open,", ",2098-12-31,"), "--yes").expect_code(0);
    for second in ["\"audit,aid\"", "aid"] {
        clerk
            .import(&grants(&format!("care,2026-01-01,2097-12-31\n{second},2026-01-01,")), WRITE)
            .expect_code(0);
    }
    let listed = clerk.grants();
    assert_has(&listed, "2097-12-31,,care,7,");
    assert_has(&listed, ",open,,aid,");
    assert_eq!(listed.lines().count(), 3);
    assert_eq!(clerk.flags("--purpose aid --rows 1"), json!([]));
}

#[test]
fn a_limit_is_never_lost_or_shortened() {
    let clerk = with(GRANTS);
    let before = clerk.grants();

    for (sheet, expected) in [
        ("purposes,from,有效期至\ncare,2026-01-01,2026-06-30\n".to_owned(), "no column `until`"),
        ("from,until\n2026-01-01,2026-06-30\n".to_owned(), "no column `purposes`"),
        (grants("care,2026-01-01,2026-06-30 00:00:00"), "precision"),
        (grants("#N/A,2026-01-01,"), "a formula without a result"),
    ] {
        assert_has(&clerk.import(&sheet, WRITE).expect_code(2).stderr, expected);
    }
    assert_eq!(clerk.grants(), before);

    let open = clerk.plan(&grants("care,2026-01-01,"), WRITE);
    for end in ["9999-12-31", "长期"] {
        assert_eq!(clerk.plan(&grants(&format!("care,2026-01-01,{end}")), WRITE), open);
    }
}

#[test]
fn a_status_suspends_and_revokes() {
    let clerk = with(&format!("{GRANTS}{STATUS}\nreason = {{ field = \"why\" }}\n"));
    let import =
        |end: &str| clerk.import(&format!("purposes,from,until,status,why\ncare,2026-01-01,,{end}\n"), WRITE);

    import("有效,").expect_code(0);
    assert_has(&import("暂停,\"a\nleak\"").expect_code(0).stdout, "a leak");
    assert_has(&import("有效,").expect_code(2).stderr, "is suspended");
    import(&format!("撤销,{}", "长".repeat(500))).expect_code(0);
    assert_has(&clerk.grants(), ",revoked,");
}

#[test]
fn a_catalogue_takes_ordinary_cells_and_a_row_for_each_item() {
    let clerk = with(CATALOGUE);
    let sheet = |rows: &str| format!("title,condition,personal,item,published\n{rows}");
    let expected = clerk.plan(&sheet("deeds,a b,true,address;name,2025/3/4\n"), WRITE);

    for rows in [
        "deeds,a b,TRUE,name、address,2025年3月4日\n",
        "deeds,\"a\nb\",true,address;name,2025.3.1\n",
        "deeds,a b,true,address;name,2025/3/4",
        "deeds,a b,true,name,2025/3/4\ndeeds,a b,true,address,2025/3/4\n",
    ] {
        assert_eq!(clerk.plan(&sheet(rows), WRITE), expected, "{rows}");
    }

    let unclear = sheet("deeds,x,true,name,2025/3/4\ndeeds,y,true,address,2025/3/4\n");
    assert_has(
        &clerk.import(&unclear, WRITE).expect_code(2).stderr,
        "line 2 describes dataset:deeds differently",
    );

    for item in ["name", "address"] {
        clerk.import(&sheet(&format!("deeds,x,true,{item},2025/3/4\n")), WRITE).expect_code(0);
    }
    assert_has(&clerk.ok("catalogue show deeds"), "address, name");
}

#[test]
fn a_resumed_grant_is_not_suspended_again_but_can_be_revoked() {
    let clerk = with(&format!("{GRANTS}{STATUS}\n"));
    let import = |status: &str| {
        clerk.import(&format!("purposes,from,until,status\ncare,2026-01-01,,{status}\n"), WRITE)
    };
    let resume = || clerk.ok("authorisation resume --to bozhou --data-set births");

    import("有效").expect_code(0);
    import("暂停").expect_code(0);
    resume();

    let stderr = import("暂停").expect_code(2).stderr;
    assert_has(&stderr, "line 2: conflict: the row may be older than the resumption");
    assert_has(&stderr, "muniment authorisation suspend");
    assert_eq!(clerk.flags("--purpose care"), json!([]));

    clerk.import(&clerk.grants().replace("in force", "suspended"), "--yes").expect_code(0);
    assert_has(&clerk.grants(), ",suspended,");
    resume();

    import("撤销").expect_code(0);
    assert_has(&clerk.grants(), ",revoked,");
}

#[test]
fn a_row_replaces_no_value_of_an_entry_that_a_colleague_set() {
    let clerk = with(CATALOGUE);
    let row = |cells: &str| format!("title,condition,personal,item,published\n{cells},name,2025/3/4\n");

    clerk.ok("catalogue publish deeds --title deeds --sharing not-shared --condition secret --item name");
    let mapped = clerk.import(&row("deeds,secret,false"), WRITE);
    let unversioned = format!("{}\ndeeds,,,,deeds,secret,name,,,\n", super::CATALOGUE);

    for import in [mapped, clerk.import(&unversioned, "--yes")] {
        let stderr = import.expect_code(2).stderr;
        assert_has(&stderr, "line 2: conflict: ");
        assert_has(&stderr, "would undo its `sharing`. The ledger has \"not shared\"");
    }

    // A sheet's later change of another value does not make this one the sheet's.
    clerk.import(&clerk.ok("catalogue list -o csv").replace(",secret,", ",sealed,"), "--yes").expect_code(0);
    assert_has(&clerk.import(&row("deeds,sealed,false"), WRITE).expect_code(2).stderr, "undo its `sharing`");

    clerk.import(&row("plots,first,false"), WRITE).expect_code(0);
    clerk.import(&row("plots,second,false"), WRITE).expect_code(0);
    clerk.ok("catalogue update plots --condition third");
    assert_has(
        &clerk.import(&row("plots,fourth,false"), WRITE).expect_code(2).stderr,
        "undo its `condition`",
    );
    clerk.import(&row("plots,third,true"), WRITE).expect_code(0);
}

#[test]
fn a_row_replaces_no_term_of_a_grant_that_a_colleague_set() {
    let clerk = with(GRANTS);
    let assert_conflict = |row: &str| {
        let before = clerk.grants();

        assert_has(&clerk.import(&grants(row), WRITE).expect_code(2).stderr, "would undo its `to`");
        assert_eq!(clerk.grants(), before);
    };

    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care --from 2026-01-01 --until 2097-12-31");
    assert_conflict("care,2026-01-01,");
    assert_conflict("care,2026-01-01,2026-06-30");

    clerk.import(&clerk.grants().replace("2097-12-31", "2096-12-31"), "--yes").expect_code(0);
    clerk.import(&grants("care,2026-01-01,2095-12-31"), WRITE).expect_code(0);

    clerk.ok("authorisation amend --to bozhou --data-set births --until 2094-12-31");
    assert_conflict("care,2026-01-01,2099-12-31");
}
