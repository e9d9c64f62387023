//! The dates by which a reader can judge the use of a licence or a grant. The offline verifier prints the same.

use muniment_core::v1::record::Body;
use muniment_core::v1::{Period, Record};
use muniment_core::verify::Proven;
use muniment_core::{Flag, UnixMillis};

use super::bureaus::Directory;
use super::html::{Html, Table};
use crate::Package;
use crate::package::licences::LicenceOfUse;

/// How many of a licence's latest decisions are named beside one use.
const NAMED_MAX: usize = 12;

/// The licence that a record is about. A confidential record has no index term for it.
pub(super) fn number(record: &Record) -> Option<&str> {
    match record.body.as_ref()? {
        Body::LicenceIssued(issued) => Some(&issued.licence),
        Body::LicenceChanged(changed) => Some(&changed.licence),
        Body::LicenceSuspended(suspended) => Some(&suspended.licence),
        Body::LicenceRevoked(revoked) => Some(&revoked.licence),
        Body::LicenceUsed(used) => Some(&used.licence),
        _ => None,
    }
}

/// The validity that a licence's or a grant's record gives, the period of a suspension, or the start of a change that
/// is not immediate.
pub(super) fn dates(proven: &Proven) -> Option<Html> {
    let valid = |period| Html::both("有效期", "valid").then(&span(period));
    let takes_effect = |effective_ms: u64| {
        let is_later = effective_ms > proven.stub.accepted_at.0 && !proven.stub.verdict.has(Flag::X01);
        is_later
            .then(|| Html::both("生效时间", "takes effect").then(&Html::short_time(UnixMillis(effective_ms))))
    };

    match proven.record.as_ref()?.body.as_ref()? {
        Body::LicenceIssued(issued) => issued.valid.map(valid),
        Body::LicenceChanged(changed) => changed.valid.map(valid),
        Body::LicenceSuspended(suspended) => suspended.period.map(span),
        Body::LicenceRevoked(revoked) => takes_effect(revoked.effective_ms),
        Body::AuthorisationGranted(grant) => grant.valid.map(valid),
        Body::AuthorisationAmended(amended) => {
            let validity = amended.terms.as_ref().and_then(|terms| terms.valid).map(valid);
            Some(Html::lines(validity.into_iter().chain(takes_effect(amended.effective_ms))))
        }
        Body::AuthorisationSuspended(change) => takes_effect(change.effective_ms),
        Body::AuthorisationResumed(change) => takes_effect(change.effective_ms),
        Body::AuthorisationRevoked(change) => takes_effect(change.effective_ms),
        _ => None,
    }
}

fn span(Period { from_ms, to_ms }: Period) -> Html {
    let end =
        if to_ms == 0 { Html::both("无期限", "no end") } else { Html::short_time(UnixMillis(to_ms)) };
    Html::short_time(UnixMillis(from_ms)).then(&Html::text("–")).then(&end)
}

/// What the package has about the licence that a record uses.
pub(super) fn of_use(
    (package, directory): (&Package, &Directory<'_>),
    proven: &Proven,
    in_effect: Option<&Record>,
) -> Option<LicenceOfUse> {
    let is_same_issuer = |one: &str, other: &str| {
        one == other
            || directory.bureau_of(one).is_some_and(|bureau| directory.bureau_of(other) == Some(bureau))
    };
    package.licences.of_use(proven.index, &proven.stub, in_effect?, is_same_issuer)
}

/// The short form for the table of records.
pub(super) fn remark(licence: &LicenceOfUse) -> Option<Html> {
    let renewal = licence.covered_by?;
    let covered = Html::both(
        format_args!("事后由记录 {renewal} 覆盖"),
        format_args!("covered afterwards by {renewal}"),
    );
    Some(covered.warning())
}

/// Adds the row of a use's section.
pub(super) fn add(table: &mut Table, licence: &LicenceOfUse) {
    let unnamed = licence.decisions.len().saturating_sub(NAMED_MAX);
    let named = licence.decisions[unnamed..].iter().map(ToString::to_string);
    let leaves = Vec::from_iter((unnamed > 0).then(|| "…".to_owned()).into_iter().chain(named)).join(", ");

    let decisions = if licence.decisions.is_empty() {
        Html::both(
            "证据包中没有关于此证照的决定，无法据以判断其是否有效",
            "This package has no decision about the licence, and so does not show whether it was valid",
        )
    } else {
        Html::both(format_args!("见记录 {leaves}"), format_args!("see records {leaves}"))
    };
    let covered = licence.covered_by.map(|renewal| {
        let text = Html::both(
            format_args!("事后覆盖：第 {renewal} 号记录晚于此次使用入账，据其所载，证照在使用时有效"),
            format_args!(
                "Covered afterwards: by record {renewal}, which was recorded later, the licence was valid at this time"
            ),
        );
        text.warning()
    });
    table.row(
        "关于证照的决定",
        "Decisions about the licence",
        Html::lines([decisions].into_iter().chain(covered)),
    );
}
