//! What has no proof comes only from the own bureau's nodes, and a person's tag goes only there.

use std::fs;

use muniment_core::trust::TrustFile;
use muniment_core::v1::Question;
use muniment_proto::v1::QueryRequest;

use crate::bureaus::{Bureaus, FOUNDERS, SETUP, block, block_on};
use crate::ledger::json;

const CHECK: &str =
    "muniment access check --data-set dataset:a --provider bureau:hefei --consumer bureau:bozhou";

#[test]
fn no_other_bureau_decides_while_the_own_member_is_down() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("hefei");
    bureaus.kill("hefei");
    bureaus.write("bozhou");

    for command in [
        CHECK,
        "muniment licence check licence:1 --issuer bureau:hefei",
        "muniment party list",
        "muniment catalogue list",
        "muniment proposal list",
        "muniment record list --submitter hefei",
        "muniment record get 1000",
    ] {
        let failed = bureaus.admin("hefei", command).expect_code(5);
        assert_eq!(failed.stdout, "", "{command}");
        assert!(failed.stderr.contains("only your own bureau's nodes"), "{command}: {}", failed.stderr);
    }

    // What has a proof still comes from the others.
    for command in [
        "muniment receipt get 0 --out receipt",
        "muniment checkpoint show",
        "muniment checkpoint save checkpoint",
        "muniment record list",
    ] {
        bureaus.admin("hefei", command).expect_code(0);
    }

    let audit = json(&bureaus.admin("hefei", "muniment audit run -o json"));
    assert_eq!(audit["leaves"], 2, "{audit}");
}

#[test]
fn no_other_bureau_gets_a_question_with_a_tag() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("hefei");
    let conditions = format!("--submitter hefei --subject-tag {}", "ab".repeat(32));
    let search = format!("muniment query {conditions}");

    let answered = bureaus.admin("hefei", &search).expect_code(0).stderr;
    assert!(answered.contains("NOT PROVEN") && !answered.contains("signed by"), "{answered}");

    for signed in
        [format!("{search} --save answer"), format!("muniment evidence export package {conditions}")]
    {
        let refused = bureaus.admin("hefei", &signed).expect_code(2).stderr;
        assert!(refused.contains("ask by their --exchange IDs"), "{refused}");
    }

    // The explorer's pages send their own requests.
    let client = bureaus.client("hefei");
    let question = Question { submitters: vec![1], holder_tags: vec![vec![1; 32]], ..Question::default() };
    let request = QueryRequest { question: Some(question), ..QueryRequest::default() };
    let method = muniment_client::RawRead::named("Query").unwrap();
    let response = block_on(client.read_raw(method, prost::Message::encode_to_vec(&request).into())).unwrap();
    let response: muniment_proto::v1::QueryResponse = prost::Message::decode(response).unwrap();
    assert_eq!(response.page.unwrap().signatures, []);

    bureaus.kill("hefei");
    bureaus.write("bozhou");
    bureaus.admin("hefei", &search).expect_code(5);
}

#[test]
fn a_command_saves_the_handovers_that_it_has_verified() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("hefei");
    bureaus.by_majority(&FOUNDERS[..2], block(SETUP, "remove"));
    bureaus.wait_exit("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS[..2]);
    bureaus.write("hefei");

    let context = json(&bureaus.admin("hefei", "muniment context show -o json"));
    let file = bureaus.at("hefei").join(context["context"]["trust"].as_str().unwrap());
    let last_members = || {
        let trust = TrustFile::from_json(&fs::read(&file).unwrap()).unwrap();
        Vec::from_iter(trust.epochs.last().unwrap().members.iter().map(|member| member.code.clone()))
    };
    bureaus.admin("hefei", "muniment checkpoint show").expect_code(0);
    assert_eq!(last_members(), ["hefei", "bozhou"]);

    // A read-only file stays as it is, and the command says what that means.
    fs::copy(bureaus.at("trust.json"), &file).unwrap();
    let mut permissions = fs::metadata(&file).unwrap().permissions();
    permissions.set_readonly(true);
    fs::set_permissions(&file, permissions).unwrap();

    let noted = bureaus.admin("hefei", "muniment checkpoint show").expect_code(0).stderr;
    assert!(noted.contains("still accepts the keys of members that have left"), "{noted}");
    assert_eq!(last_members(), FOUNDERS);
}
