//! The voice and the findings of one version of a record.

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Outcome, Record};
use muniment_core::{Flag, UnixMillis, Verdict};
use muniment_ledger::rules::Rechecked;

use super::{Context, Version};
use crate::finding::{Finding, FindingType, Standing};
use crate::grants::Cited;
use crate::licences::{flagged_use, is_same_licence};
use crate::names::Party;
use crate::statement::{CONSUMER, PROVIDER, Statement};
use crate::view::{Remark, View, Voice};

/// The flags that say that a licence or a data set was not to be used.
const WITHDRAWN: Verdict = OF_LICENCE.with(Flag::A10);
const OF_LICENCE: Verdict = Verdict::NONE.with(Flag::L01).with(Flag::L02);
/// The flags of a use that say nothing about its form.
const OF_USE: Verdict = Verdict(Rechecked::FLAGS.0 | WITHDRAWN.0).with(Flag::A09);

impl Context {
    /// The view of one version, without the findings about its form and about earlier versions.
    pub(super) fn judge(&mut self, found: &LedgerRecord, version: &Version<'_>, reader: Option<u32>) -> View {
        let mut view =
            View { voice: Some(Voice::Own), changed_at: version.accepted_at, ..View::unread(found) };
        let Some(statement) = Statement::of(&version.record) else { return view };
        let claimed = UnixMillis(version.record.occurred_at.unwrap_or_default().from_ms);
        let parties = statement.parties.map(|name| self.owners.party(name.to_owned(), found.leaf, claimed));
        let voice = |side: usize| Voice::of(&parties[side], view.submitter);
        let side = statement.side.unwrap_or_else(|| {
            if (voice(PROVIDER) as u8) < voice(CONSUMER) as u8 { PROVIDER } else { CONSUMER }
        });
        view.voice = Some(voice(side));
        // Neither the old licence's flags nor their absence hold for another one.
        view.remarks
            .extend((statement.side.is_none() && version.has_other_object).then_some(Remark::NotRechecked));
        if statement.is_use && view.voice != Some(Voice::ThirdParty) && !self.corrections.is_retry(found) {
            let about = |kind, side: usize, flags: u64| Finding {
                leaf: found.leaf.0,
                flags,
                occurred_ms: claimed.0,
                accepted_ms: version.accepted_at.0,
                ..Finding::against(kind, &parties[side], found.stub.submitter.0)
            };
            let mut standing = version.standing_flags();
            if let Some((kind, side, flags)) = outside_grant(&statement, standing) {
                if self.covering(found, &version.record, reader).is_empty() {
                    view.findings.push(about(kind, side, flags));
                } else {
                    view.remarks.insert(Remark::CoveredByAnotherGrant);
                    standing.0 &= !flags;
                }
            }
            if statement.is_served() && self.exceeds(found, version.since, &parties[CONSUMER], reader) {
                view.findings.push(about(FindingType::OverQuota, CONSUMER, Verdict::NONE.with(Flag::A09).0));
            }
            if let Some(flags) = withdrawn(&statement, standing) {
                let finding = Finding {
                    is_not_rechecked: version.has_other_object,
                    ..about(FindingType::Withdrawn, CONSUMER, flags)
                };

                view.findings.push(self.as_claim(finding, found, &statement, &parties[PROVIDER]));
            }
        }
        View { parties: Some((parties, side)), ..view }
    }

    /// The flags that are about something which a corrected record does not state: another data set, another
    /// licence, the lack of a consent, or a time at which the catalogue may have differed.
    pub(super) fn outdated_flags(&self, found: &LedgerRecord, corrected: &Record) -> Verdict {
        let Some(stated) = &found.record else { return Verdict::NONE };
        match (flagged_use(found), &corrected.body) {
            (Some(was), Some(Body::LicenceUsed(it))) if !is_same_licence(&self.owners.today, was, it) => {
                OF_LICENCE
            }
            (_, Some(Body::LicenceUsed(it))) if !it.consent_digest.is_empty() => {
                Verdict::NONE.with(Flag::L02)
            }
            _ if Statement::of(stated).map(|it| it.what) != Statement::of(corrected).map(|it| it.what)
                || self.catalogue_changed_between(stated, corrected) =>
            {
                Verdict::NONE.with(Flag::A10)
            }
            _ => Verdict::NONE,
        }
    }

    /// Any data set's change counts, because the accused cannot read which one it was about.
    fn catalogue_changed_between(&self, stated: &Record, corrected: &Record) -> bool {
        let [one, other] = [stated, corrected].map(|it| it.occurred_at.unwrap_or_default());
        let after = UnixMillis(one.from_ms.min(other.from_ms) + 1);
        one != other
            && self.catalogue_changes.range(after..).next().is_some_and(|at| *at < one.end().max(other.end()))
    }

    /// Takes from a view the claim that the issuer's other records contradict, such as a renewal that was
    /// recorded late.
    pub(super) fn recheck_licence(&self, found: &LedgerRecord, view: &mut View) {
        let is_claimed = |it: &Finding| it.kind() == FindingType::Withdrawn && it.flags & OF_LICENCE.0 != 0;
        let Some(position) = view.findings.iter().position(is_claimed) else { return };
        let cleared =
            self.as_others_see(found).and_then(|it| self.licences.cleared(found, &it, &self.owners.today));
        let claim = &mut view.findings[position];
        match cleared {
            None => _ = view.remarks.insert(Remark::LicenceNotRechecked),
            Some(cleared) if cleared.0 & claim.flags != 0 => {
                view.remarks.insert(Remark::ClearedByIssuer);
                claim.flags &= !cleared.0;
                if claim.flags == 0 {
                    view.findings.remove(position);
                }
            }
            Some(_) => {}
        }
    }

    /// A withdrawal rests on the issuer's or the grantor's records, so even in the user's own report it is
    /// their claim. Any bureau can have recorded a licence of an issuer without an owner, which accuses
    /// nobody.
    fn as_claim(
        &self,
        finding: Finding,
        found: &LedgerRecord,
        statement: &Statement<'_>,
        provider: &Party,
    ) -> Finding {
        let (name, source) = match self.grants.cited(statement.cited, found.leaf) {
            Cited::Open(history) if statement.side.is_some() => {
                let known = history.latest.authorisation();
                (&known.grantor, Some(self.owners.today.owner(&known.grantor).unwrap_or(known.submitter).0))
            }
            _ => (&provider.name, provider.owner.filter(|_| statement.side.is_none())),
        };
        let claimant = finding.claimant.or(source);
        let claimed_as = (source.is_none() || claimant != source).then(|| name.clone());
        let claim = Finding { standing: Standing::Claim.into(), claimant, claimed_as, ..finding };
        if statement.side.is_none() && source.is_none() {
            return Finding { name: name.clone(), bureau: None, claimant: None, ..claim };
        }
        claim
    }
}

impl Finding {
    /// A fact if `submitter` answers for the party, or did at the claimed time. Otherwise it is its claim.
    fn against(kind: FindingType, party: &Party, submitter: u32) -> Self {
        let finding = Self { kind: kind.into(), name: party.name.clone(), ..Self::default() };
        if [party.owner, party.owner_then].contains(&Some(submitter)) {
            return Self { standing: Standing::Fact.into(), bureau: Some(submitter), ..finding };
        }
        Self {
            standing: Standing::Claim.into(),
            bureau: party.accused(),
            claimant: Some(submitter),
            ..finding
        }
    }
}

/// The type, the position of the party at fault, and the flags.
fn outside_grant(statement: &Statement<'_>, flags: Verdict) -> Option<(FindingType, usize, u64)> {
    let kind = match statement.outcome {
        Outcome::Failed => return None,
        Outcome::Refused => FindingType::Attempt,
        Outcome::Succeeded | Outcome::Unspecified => FindingType::OutsideGrant,
    };
    let side = if flags.has(Flag::A11) { PROVIDER } else { CONSUMER };
    Some((kind, side, flags.0 & Rechecked::FLAGS.0)).filter(|(.., flags)| *flags != 0)
}

/// A10 counts only under a covering grant: any bureau can publish and withdraw a data set that has none.
/// To check a licence that turns out to be invalid is no misuse.
fn withdrawn(statement: &Statement<'_>, flags: Verdict) -> Option<u64> {
    let is_covered = flags.0 & Rechecked::FLAGS.0 == 0;
    let counted = if is_covered { WITHDRAWN } else { OF_LICENCE };
    let excused = if statement.is_check { Verdict::NONE.with(Flag::L01) } else { Verdict::NONE };
    Some(flags.0 & counted.0 & !excused.0).filter(|flags| *flags != 0 && statement.is_served())
}

/// The finding about a record's other flags. X01 is the ledger's fault, not the submitter's.
pub(super) fn form(found: &LedgerRecord, stated: &View) -> Option<Finding> {
    let is_use = found.record.as_ref().and_then(Statement::of).is_some_and(|it| it.is_use);
    let excluded = if is_use { OF_USE } else { Verdict::NONE }.with(Flag::X01);
    let flags =
        found.stub.verdict.flags().filter(|flag| !excluded.has(*flag)).fold(Verdict::NONE, Verdict::with);
    (flags != Verdict::NONE && stated.voice != Some(Voice::ThirdParty)).then(|| Finding {
        leaf: found.leaf.0,
        kind: FindingType::Form.into(),
        standing: Standing::Fact.into(),
        bureau: Some(found.stub.submitter.0),
        flags: flags.0,
        occurred_ms: found.stub.occurred_at.0,
        accepted_ms: found.stub.accepted_at.0,
        ..Finding::default()
    })
}
