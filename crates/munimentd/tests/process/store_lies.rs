//! The follower, the export and the audit publish nothing that rests on a member's lie.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use muniment_client::contexts::{Context, ContextAuthority, Contexts};
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::StoredRecord;

use crate::ledger::{Ledger, leaf};
use crate::liar::{Intercepted, liar};

/// Hefei's context, with one endpoint.
fn context(ledger: &Ledger, endpoint: String) -> Context {
    let options = ledger.options(0);
    let authorities = options
        .authorities
        .into_iter()
        .map(|authority| ContextAuthority { trust_domain: authority.trust_domain, ca: authority.ca });

    Context {
        endpoints: vec![endpoint],
        certificate: options.identity.certificate,
        key: options.identity.key,
        authorities: authorities.collect(),
        trust: options.trust_file,
        state: Some("state".into()),
        bureau: Some(1),
        ..Context::default()
    }
}

/// A command, and the file that it writes on success.
type Reader = (&'static [&'static str], &'static str);

const FOLLOWER: Reader = (&["muniment", "finding", "watch", "--once", "--store=store"], "store/HEAD");
const EXPORT: Reader = (&["muniment-export", "export"], "export/records");
const AUDIT: Reader = (&["muniment", "audit", "run", "--state=audit"], "audit/audit.state");

/// Reads the ledger through a member that alters its lists. Returns stderr.
async fn follow(
    ledger: &Ledger,
    (words, result): Reader,
    expected_code: i32,
    lie: impl Fn(&mut Vec<StoredRecord>) + Send + Sync + 'static,
) -> String {
    let endpoint = liar(ledger, move |intercepted| {
        if let Intercepted::Page(page) = intercepted {
            lie(&mut page.records);
        }
    });

    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("contexts.toml");
    let contexts = [("hefei".to_owned(), context(ledger, endpoint.await))].into();
    Contexts { current: Some("hefei".to_owned()), contexts }.write(&file).unwrap();

    let mut command = Command::new(Path::new(env!("CARGO_BIN_EXE_munimentd")).with_file_name(words[0]));
    command.arg("--config").arg(file).args(&words[1..]).current_dir(dir.path());
    let output = tokio::task::block_in_place(|| command.output()).expect("the whole workspace is built");

    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(expected_code), "{stderr}");
    assert_eq!(dir.path().join(result).exists(), expected_code == 0, "{stderr}");
    stderr
}

#[tokio::test(flavor = "multi_thread")]
async fn an_omitted_altered_or_wrongly_withheld_leaf_is_detected() {
    let ledger = Ledger::bootstrap().await;
    let bozhou = ledger.client(1);
    let mut record = ledger.access(&bozhou, 2);
    let Some(Body::AccessExecuted(access)) = &mut record.body else { panic!("no access") };
    access.provider = "bureau:bozhou".to_owned();
    access.consumer = "bureau:hefei".to_owned();

    let target = leaf(&bozhou.submit(&bozhou.prepare(record).unwrap(), Level::Cosigned).await.unwrap());
    let position = usize::try_from(target.0).unwrap();
    ledger.submit(&ledger.client(0), 3, Level::Cosigned).await;

    for reader in [FOLLOWER, EXPORT, AUDIT] {
        follow(&ledger, reader, 0, |_| {}).await;
        follow(&ledger, reader, 3, move |records| drop(records.remove(position))).await;
        follow(&ledger, reader, 3, |records| drop(records.pop())).await;
        follow(&ledger, reader, 3, move |records| records[position].content = records[0].content.clone())
            .await;
    }

    // What Wuhu gets has a valid proof.
    let for_wuhu = ledger.client(2).get(RecordName::Leaf(target), Freshness::Linearizable).await.unwrap();
    let Content::Withheld { record_digest, terms_digest } = for_wuhu.content else { panic!("Wuhu reads it") };
    let withhold = move |records: &mut Vec<StoredRecord>| {
        let stored = &mut records[position];
        stored.withheld = true;
        stored.content = None;
        stored.record_digest = record_digest.0.to_vec().into();
        stored.terms_digest = terms_digest.0.to_vec().into();
    };
    for reader in [FOLLOWER, EXPORT] {
        let refused = follow(&ledger, reader, 3, withhold).await;
        assert!(refused.contains(&format!("the member withheld leaf {target}")), "{refused}");
    }
    follow(&ledger, AUDIT, 5, withhold).await;

    // An honest member does so once, if the bureau gains a right during the round.
    let is_first = AtomicBool::new(true);
    let withhold_once = move |records: &mut Vec<StoredRecord>| {
        if is_first.swap(false, Ordering::SeqCst) {
            withhold(records);
        }
    };
    follow(&ledger, FOLLOWER, 0, withhold_once).await;
}
