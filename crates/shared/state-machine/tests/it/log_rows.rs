//! Rules version 4 appends a log's row once, although an importer and a bridge both write it.

use muniment_core::founding::Founding;
use muniment_core::v1::{self, Record, Stream};
use muniment_core::{LeafIndex, RulesVersion, Suite};

use crate::fixture::*;

const COPY: &str = "duplicate, not compared";

fn scene(rules: u8) -> Scene {
    Scene::of(Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) })
}

fn rows<const N: usize>(scene: &Scene, exchanges: [&str; N]) -> [Record; N] {
    exchanges.map(|exchange| scene.record(BOZHOU, access(exchange, None)))
}

fn import(scene: &mut Scene, first: u64, rows: &[Record]) -> Vec<String> {
    let placed = (first..).zip(rows).map(|(sequence, row)| Record {
        stream: Some(Stream { id: "import-abcdefghijklmnop".to_owned(), sequence }),
        ..row.clone()
    });
    scene.submit(BOZHOU, &placed.collect::<Vec<_>>()).iter().map(describe).collect()
}

fn bridge(scene: &mut Scene, rows: &[Record]) -> Vec<String> {
    // The mark replaces the bytes in which the scene's IDs differ.
    scene.now += 1;
    let id = scene.id().for_log_rows();
    scene.submit_as(BOZHOU, id, rows).iter().map(describe).collect()
}

#[test]
fn an_import_skips_a_bridge_s_rows_and_gets_no_flag_for_the_gap() {
    for (rules, expected) in [(3, "leaf A01 S04"), (4, COPY)] {
        let mut scene = scene(rules);
        let rows = rows(&scene, ["a", "b", "c"]);
        bridge(&mut scene, &rows[1..2]);
        scene.ledger = restored_from(&scene.founding, &scene.dump()).unwrap();
        assert_eq!(import(&mut scene, 0, &rows), ["leaf A01", expected, "leaf A01"]);
        import(&mut scene, 0, &rows);
        assert_eq!(scene.ledger.state().head().size.0, if rules == 4 { 3 } else { 4 }, "after a resend");
    }
}

#[test]
fn a_bridge_skips_an_import_s_rows_also_when_it_resends() {
    let mut scene = scene(4);
    let (rows, id) = (rows(&scene, ["a", "b"]), scene.id().for_log_rows());
    import(&mut scene, 0, &rows[..1]);
    for expected in ["leaf A01", "duplicate of 1"] {
        let outcomes: Vec<_> = scene.submit_as(BOZHOU, id, &rows).iter().map(describe).collect();
        assert_eq!(outcomes, [COPY, expected]);
    }
}

#[test]
fn two_imports_that_share_a_position_get_no_flag() {
    for (rules, expected) in [(3, "leaf A01 S02"), (4, "leaf A01")] {
        let mut scene = scene(rules);
        let [one, other] = rows(&scene, ["a", "b"]);
        import(&mut scene, 0, &[one]);
        assert_eq!(import(&mut scene, 0, &[other]), [expected]);
    }
}

#[test]
fn a_copy_may_differ_only_in_its_citation() {
    let mut scene = scene(4);
    let delivery = |authorisation, rows| {
        let v1::AccessExecuted { exchange, provider, consumer, data_set, .. } = access("a", None);
        v1::DataDelivered {
            exchange,
            authorisation,
            provider,
            consumer,
            data_set,
            rows,
            ..Default::default()
        }
    };
    let [row] = rows(&scene, ["a"]);
    let cases = [
        (row.clone(), "leaf A01"),
        (scene.record(BOZHOU, access("a", Some(LeafIndex(7)))), COPY),
        (Record { region: "gbt2260:340100".to_owned(), ..row.clone() }, "leaf A01 S04"),
        (Record { historic: true, ..row.clone() }, "leaf A01 S04"),
        (scene.record(BOZHOU, v1::AccessExecuted { rows: 2, ..access("a", None) }), "leaf A01 S03"),
        (scene.record(BOZHOU, v1::AccessExecuted { rows: 2, ..access("a", None) }), COPY),
        (scene.record(BOZHOU, delivery(None, 1)), "leaf A01"),
        (scene.record(BOZHOU, delivery(at(LeafIndex(7)), 1)), COPY),
        (scene.record(BOZHOU, delivery(None, 2)), "leaf A01 S03"),
    ];
    for (case, (record, expected)) in cases.into_iter().enumerate() {
        assert_eq!(bridge(&mut scene, &[record]), [expected], "case {case}");
    }
    assert_eq!(
        describe(&scene.submit(BOZHOU, &[row])[0]),
        "leaf A01 S04",
        "its submitter may need a receipt"
    );
}

#[test]
fn another_bureau_s_record_is_no_copy() {
    let mut scene = scene(4);
    scene.outcome(WUHU, access("a", None));
    let rows = rows(&scene, ["a"]);
    assert_eq!(bridge(&mut scene, &rows), ["leaf A01"]);
}
