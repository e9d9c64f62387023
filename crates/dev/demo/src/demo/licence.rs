//! Scenes 2 and 3: a Hefei court uses a Bozhou lawyer's practice licence, before and after losing its grant.

use std::fs;

use anyhow::{Context as _, bail};
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AuthorisationGranted, AuthorisationRevoked, CataloguePublished, Corrected, Leaf, LicenceIssued,
    LicenceUse, LicenceUsed, Period, ShareClass, SharingApplied, SharingMode,
};
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis, Verdict};
use muniment_findings::Reason;
use muniment_io::{UsageError, now};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::RecordFilter;

use super::follow_up::{ensure_reason, follow};
use super::format_time;
use super::scenario::LicenceLeaves;
use super::stage::{POLL_INTERVAL, Stage};

/// Member of the court's bureau.
const HEFEI: usize = 0;
/// Member of the issuer's bureau.
const BOZHOU: usize = 1;

/// The parties are named by bureau code, so that each bureau may read the records that concern it.
const ISSUER: &str = "bureau:bozhou";
const COURT: &str = "bureau:hefei";
const REGISTER: &str = "dataset:bozhou-lawyers-practice-licences";
const LICENCE: &str = "licence:bozhou-lawyer-20260417";
const BASIS: &str = "agreement on checking practice licences at court";
const PURPOSE: &str = "litigation-representation";
const REGISTRY: &str = "system:bozhou-licence-register";
const COUNTER: &str = "system:hefei-court-counter";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Scene 2: issues the licence, grants access to its register, uses it, and saves the receipt of that use.
/// Fails if a step is refused or flagged, or the receipt is invalid.
pub(super) async fn use_licence(stage: &mut Stage) -> anyhow::Result<()> {
    if stage.scenario.licence.is_some() {
        return Err(UsageError("scene 2 has already run in this directory".to_owned()).into());
    }
    stage.start_all().await?;

    let today = now();
    let valid = Period { from_ms: today.0 - DAY_MS, to_ms: today.0 + 365 * DAY_MS };
    let issued = stage.record(BOZHOU, REGISTRY, today, issued(valid)?);
    let issued = stage.decide(BOZHOU, issued).await.context("issue the licence")?;
    stage.narrator.say(format_args!("leaf {issued}: Bozhou issues {LICENCE}"))?;

    let published = stage.record(BOZHOU, REGISTRY, today, published());
    stage.decide(BOZHOU, published).await.context("publish the register of licences")?;
    let applied = stage.record(HEFEI, COUNTER, today, applied(valid));
    let applied = stage.decide(HEFEI, applied).await.context("apply for the register")?;
    let granted = stage.record(BOZHOU, REGISTRY, today, granted(applied, valid));
    let grant = stage.decide(BOZHOU, granted).await.context("grant the register")?;
    stage.narrator.say(format_args!(
        "leaf {grant}: Bozhou grants the application of Hefei's court (leaf {applied}), valid from {} to {}",
        format_time(valid.from_ms),
        format_time(valid.to_ms)
    ))?;
    stage.narrator.tell("Bozhou grants a court in Hefei the right to look up lawyers' licences.")?;

    let used = stage.record(HEFEI, COUNTER, now(), used(grant));
    let (place, submitted) = stage.submit(HEFEI, used, Level::Cosigned).await.context("use the licence")?;
    if place.verdict != Verdict::NONE {
        bail!("its use at leaf {} is flagged {}", place.leaf, place.verdict);
    }
    stage.narrator.tell("The court looks one up. The ledger records it, and finds that it is allowed.")?;

    let receipt = match submitted.receipt {
        Some(receipt) => receipt,
        None => stage.client(HEFEI)?.receipt(place.leaf).await.context("get the receipt")?,
    };
    let path = &stage.scenario.receipt;
    fs::write(path, &receipt.text).with_context(|| format!("write {}", path.display()))?;
    stage.scenario.licence = Some(LicenceLeaves { grant: grant.0, used: place.leaf.0 });
    stage.scenario.write(&stage.dir)?;

    let signers = receipt.proven.cosigned.times.len();
    let bureaus = receipt.proven.members.members.len();
    stage.narrator.say(format_args!(
        "leaf {}: Hefei's court clerk uses the licence, no flags; receipt verified, cosigned by {signers} \
         of {bureaus} bureaus",
        place.leaf
    ))?;
    stage
        .narrator
        .tell(format_args!("The court gets a receipt, signed by {signers} of the {bureaus} bureaus."))
}

/// Scene 3: revokes the grant. The next use must be appended, flagged A03 only, explained and followed up.
pub(super) async fn use_after_revocation(stage: &mut Stage) -> anyhow::Result<()> {
    let story = stage.scenario.licence;
    let story = story.ok_or_else(|| {
        UsageError("scene 3 revokes the grant from scene 2: run that scene first".to_owned())
    })?;
    stage.start_all().await?;

    let grant = LeafIndex(story.grant);
    let effective = now();
    let revocation = AuthorisationRevoked {
        authorisation: Some(Leaf { index: grant.0 }),
        effective_ms: effective.0,
        reason: "the agreement ended".to_owned(),
    };
    let revocation = stage.record(BOZHOU, REGISTRY, effective, Body::AuthorisationRevoked(revocation));
    let revoked_by = stage.decide(BOZHOU, revocation).await.context("revoke the grant")?;
    stage.narrator.say(format_args!(
        "leaf {revoked_by}: Bozhou revokes the grant, effective {}",
        format_time(effective.0)
    ))?;

    while now() <= effective {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let used = stage.record(HEFEI, COUNTER, now(), used(grant));
    let (place, _) = stage.submit(HEFEI, used, Level::Cosigned).await.context("use the licence again")?;
    if place.verdict != Verdict::NONE.with(Flag::A03) {
        bail!("its use at leaf {} is flagged \"{}\", not A03", place.leaf, place.verdict);
    }
    stage
        .narrator
        .say(format_args!("leaf {}: the next use is recorded and flagged {}", place.leaf, place.verdict))?;
    stage.narrator.tell("Bozhou revokes the grant, but the court looks the licence up again.")?;

    let explanation = explain(&stage.client(HEFEI)?, place.leaf).await.context("explain the flag")?;
    for line in &explanation.lines {
        stage.narrator.say(line)?;
    }
    let is_revoked = explanation.revoked.is_some_and(|(by, from)| by == revoked_by && from >= effective);
    if !is_revoked || explanation.version != Some(grant) {
        bail!("unexpected explanation of the flag: {explanation:?}");
    }
    stage.narrator.tell("The ledger flags this use: its grant had ended. The finding is open.")?;

    Box::pin(follow(stage, place.leaf)).await?;
    Box::pin(use_before_paperwork(stage, grant)).await
}

/// The end of scene 3: Bozhou enters a new grant only after the court has relied on it, which must clear that use.
async fn use_before_paperwork(stage: &mut Stage, revoked: LeafIndex) -> anyhow::Result<()> {
    let agreed = now();
    let valid = Period { from_ms: agreed.0, to_ms: agreed.0 + 365 * DAY_MS };
    let applied = stage.record(HEFEI, COUNTER, agreed, applied(valid));
    let applied = stage.decide(HEFEI, applied).await.context("apply again")?;

    let used = stage.record(HEFEI, COUNTER, now(), used(revoked));
    let (place, _) = stage.submit(HEFEI, used, Level::Cosigned).await.context("use the licence early")?;
    ensure_reason(stage, place.leaf, None).await?;
    stage
        .narrator
        .say(format_args!("leaf {}: a use under a new agreement has an open finding", place.leaf))?;
    stage.narrator.tell("Bozhou approves a new grant, but enters it late. Another use is flagged.")?;

    let granted = stage.record(BOZHOU, REGISTRY, agreed, granted(applied, valid));
    let grant = stage.decide(BOZHOU, granted).await.context("enter the new grant")?;
    let correction = Corrected {
        target: Some(Leaf { index: place.leaf.0 }),
        field: "authorisation".to_owned(),
        value: grant.to_string(),
        reason: "the grant was entered late".to_owned(),
    };
    let correction = stage.record(HEFEI, COUNTER, now(), Body::Corrected(correction));
    stage.submit(HEFEI, correction, Level::Cosigned).await.context("cite the new grant")?;

    ensure_reason(stage, place.leaf, Some(Reason::CoveredAfterwards)).await?;
    stage
        .narrator
        .say(format_args!("leaf {grant}: Bozhou enters the grant; Hefei cites it, and is cleared"))?;
    stage.narrator.tell("The grant arrives. That finding is cleared, as Bozhou's late paperwork.")
}

/// Why a record is flagged, according to the ledger.
#[derive(Debug, Default)]
struct Explanation {
    lines: Vec<String>,
    /// The leaf of the authorisation version that was in force when the action occurred.
    version: Option<LeafIndex>,
    /// The leaf that revoked the authorisation, and from when.
    revoked: Option<(LeafIndex, UnixMillis)>,
}

/// Asks the ledger why a licence use is flagged: the rule, the authorisation version in force and the leaves.
async fn explain(client: &Client, leaf: LeafIndex) -> anyhow::Result<Explanation> {
    let record = client.get(RecordName::Leaf(leaf), Freshness::Linearizable).await?;
    let stub = &record.stub;

    let mut explanation = Explanation::default();
    explanation.lines.push(format!(
        "rule {} (rules version {}): the authorisation was not in force at the time of use, {}",
        stub.verdict,
        stub.rules,
        format_time(stub.occurred_at.0)
    ));

    let cited = match record.record.and_then(|record| record.body) {
        Some(Body::LicenceUsed(used)) => used.authorisation,
        _ => None,
    };
    let cited = LeafIndex(cited.context("it cites no authorisation")?.index);
    let state = client.authorisation(cited, Freshness::Linearizable).await?;

    let in_effect = state.versions.iter().rposition(|version| version.effective_ms <= stub.occurred_at.0);
    if let Some(position) = in_effect {
        let version = &state.versions[position];
        let until = state.versions.get(position + 1).map(|next| next.effective_ms);
        let until = [until, state.revoked_from_ms].into_iter().flatten().min();
        explanation.version = Some(LeafIndex(version.leaf_index));
        explanation.lines.push(format!(
            "authorisation version {} (leaf {}) was in force from {} to {}",
            position + 1,
            version.leaf_index,
            format_time(version.valid.map_or(0, |valid| valid.from_ms).max(version.effective_ms)),
            until.map_or_else(|| "further notice".to_owned(), format_time)
        ));
    }

    if let Some(from) = state.revoked_from_ms {
        let by = revocation(client, cited).await?;
        explanation.revoked = Some((by, UnixMillis(from)));
        explanation.lines.push(format!("revoked by leaf {by}, effective {}", format_time(from)));
    }

    Ok(explanation)
}

/// Finds the leaf that revoked `grant`.
async fn revocation(client: &Client, grant: LeafIndex) -> anyhow::Result<LeafIndex> {
    let kinds = vec![i32::from(Kind::AuthorisationRevoked.number())];
    let filter = Some(RecordFilter { kinds, ..RecordFilter::default() });
    let options =
        ListOptions { from: grant, filter, freshness: Freshness::Linearizable, ..ListOptions::default() };

    let mut records = std::pin::pin!(client.list(options));
    while let Some(found) = records.try_next().await? {
        if let Some(Body::AuthorisationRevoked(revoked)) = found.record.and_then(|record| record.body)
            && revoked.authorisation == Some(Leaf { index: grant.0 })
        {
            return Ok(found.leaf);
        }
    }

    bail!("no leaf revokes it")
}

/// The licence record has the holder's tag and the document's salted digest, so no name enters the ledger.
fn issued(valid: Period) -> anyhow::Result<Body> {
    let (mut holder_tag, mut digest) = ([0; 32], [0; 32]);
    getrandom::fill(&mut holder_tag).context("generate a tag")?;
    getrandom::fill(&mut digest).context("generate a digest")?;
    Ok(Body::LicenceIssued(LicenceIssued {
        licence: LICENCE.to_owned(),
        r#type: "lawyer-practice".to_owned(),
        issuer: ISSUER.to_owned(),
        holder_tag: holder_tag.to_vec(),
        valid: Some(valid),
        digest: digest.to_vec(),
        consent_required: false,
    }))
}

fn published() -> Body {
    Body::CataloguePublished(CataloguePublished {
        data_set: REGISTER.to_owned(),
        provider: ISSUER.to_owned(),
        title: "Practice licences of lawyers".to_owned(),
        share_class: ShareClass::Conditional.into(),
        modes: vec![SharingMode::Interface.into()],
        version: 1,
        ..CataloguePublished::default()
    })
}

fn applied(valid: Period) -> Body {
    Body::SharingApplied(SharingApplied {
        applicant: COURT.to_owned(),
        data_sets: vec![REGISTER.to_owned()],
        basis: BASIS.to_owned(),
        mode: SharingMode::Interface.into(),
        period: Some(valid),
        purposes: vec![PURPOSE.to_owned()],
        ..SharingApplied::default()
    })
}

fn granted(application: LeafIndex, valid: Period) -> Body {
    Body::AuthorisationGranted(AuthorisationGranted {
        application: Some(Leaf { index: application.0 }),
        grantor: ISSUER.to_owned(),
        grantee: COURT.to_owned(),
        data_sets: vec![REGISTER.to_owned()],
        purposes: vec![PURPOSE.to_owned()],
        legal_basis: BASIS.to_owned(),
        valid: Some(valid),
        ..AuthorisationGranted::default()
    })
}

fn used(grant: LeafIndex) -> Body {
    Body::LicenceUsed(LicenceUsed {
        licence: LICENCE.to_owned(),
        issuer: ISSUER.to_owned(),
        relying: COURT.to_owned(),
        matter: PURPOSE.to_owned(),
        mode: LicenceUse::Fetched.into(),
        authorisation: Some(Leaf { index: grant.0 }),
        ..LicenceUsed::default()
    })
}
