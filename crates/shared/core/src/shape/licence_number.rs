//! The checks of licence numbers for personal data that depend on the rules version.

use super::rule::{personal_licence, without_personal_data};
use super::{At as _, Checked, Fault};
use crate::identifier::serial_number;
use crate::personal_data::{find_in_code, has_disability_number};
use crate::v1::record::Body;
use crate::{Kind, Reason};

const DISABILITY_NUMBER: &str = "a disability card's number";

/// Refuses a declared serial number that looks like personal data, as rules before version 5 do.
pub(crate) fn without_misleading_serial(body: &Body) -> Checked {
    let licence = match body {
        Body::LicenceIssued(issue) => &issue.licence,
        Body::LicenceChanged(change) => &change.licence,
        Body::LicenceSuspended(suspension) => &suspension.licence,
        Body::LicenceRevoked(revocation) => &revocation.licence,
        Body::LicenceUsed(usage) => &usage.licence,
        Body::Disclosed(disclosure) => &disclosure.licence,
        _ => return Ok(()),
    };
    let Some(found) = serial_number(licence).and_then(find_in_code) else { return Ok(()) };

    let detail = format!(
        "appears to contain {found}: to record it as a public serial number, adopt rules version 5 with \
         `muniment cluster upgrade`"
    );
    Err(Fault::new(Reason::PersonalData, detail)).at("licence").at(Kind::of(body).row().name)
}

/// Refuses a disability card's number as the licence of an issue or a use. The other decisions need a licence
/// that the ledger already has.
pub(crate) fn without_new_disability_card(body: &Body, is_known: impl FnOnce(&str, &str) -> bool) -> Checked {
    let (issuer, licence) = match body {
        Body::LicenceIssued(issue) => (&issue.issuer, &issue.licence),
        Body::LicenceUsed(usage) => (&usage.issuer, &usage.licence),
        _ => return Ok(()),
    };

    let is_personal = serial_number(licence).is_none() && has_disability_number(licence);
    if !is_personal || is_known(issuer, licence) {
        return Ok(());
    }
    Err(personal_licence(DISABILITY_NUMBER)).at("licence").at(Kind::of(body).row().name)
}

/// Refuses a disability card's number in what people write about single records.
///
/// Codes and reasons pass because they often cite a case by region, day and a counter of six digits, and one in
/// forty of those looks the same.
pub(crate) fn without_disability_number(body: &Body) -> Checked {
    let checked = match body {
        Body::ObjectionRaised(objection) => check_text(&objection.ground).at("ground"),
        Body::ObjectionAnswered(objection) => check_text(&objection.answer).at("answer"),
        Body::DisputeOpened(dispute) => check_text(&dispute.ground).at("ground"),
        Body::DisputeDecided(dispute) => check_text(&dispute.decision).at("decision"),
        Body::CaseOpened(case) => check_text(&case.ground).at("ground"),
        Body::CaseClosed(case) => check_text(&case.finding).at("finding"),
        Body::Corrected(correction) => check_text(&correction.value).at("value"),
        Body::Annotated(annotation) => check_text(&annotation.note).at("note"),
        _ => return Ok(()),
    };
    checked.at(Kind::of(body).row().name)
}

fn check_text(text: &str) -> Checked {
    without_personal_data(has_disability_number(text).then_some(DISABILITY_NUMBER))
}
