//! `FindAuthorisation`: lets the rules judge an access under each grant between its parties.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Reason, UnixMillis, Verdict, v1 as records};
use muniment_ledger::state::entities::{Authorisation, CatalogueEntry};
use muniment_ledger::state::names::Names;
use muniment_ledger::{Reading, check_access, may_read_authorisation};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;

use super::dossier::{Dossier, Party};
use super::table::Table;
use crate::read::blocking;
use crate::read::check_access::{Plan, checked_plan, now};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// How far a grant is from covering an access. The fields are in the order of their weight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    is_for_other_data_or_recipient: bool,
    is_not_in_force: bool,
    is_outside_terms: bool,
    flag_count: u32,
    /// The grant limits purposes, and the access states none.
    is_purpose_missing: bool,
    /// The consumer is only the processor or a further recipient.
    is_indirect: bool,
}

/// What an access or a delivery says about who gets which data.
struct Transfer<'a> {
    caller: BureauNumber,
    cited: Option<LeafIndex>,
    provider: &'a str,
    consumer: &'a str,
    data_set: &'a String,
    has_purpose: bool,
}

pub(crate) async fn find_authorisation(
    service: &Service,
    call: &Call,
    request: v1::FindAuthorisationRequest,
) -> ApiResult<v1::FindAuthorisationResponse> {
    let check = request.check.ok_or_else(|| FieldError::missing("check"))?;
    let view = service.view(check.stale_ok.into(), call.deadline).await?;
    let table = super::current(service, &view, call.deadline).await?;

    let occurred_at = check.occurred_at.unwrap_or_else(|| records::Time::at(now(&view)));
    let plan = checked_plan(service, call, check, &view, occurred_at)?;
    let header = Some(service.header_at(view.size));

    let (authorisation, verdict) = blocking(move || {
        view.state.read(|state| {
            let transfer = Transfer::of(&plan)?;
            let grants = transfer.candidates(&table.read(), state)?;
            closest(&plan, &transfer, &grants, state, now(&view))
        })?
    })
    .await?;

    Ok(v1::FindAuthorisationResponse { header, authorisation, verdict: Some(verdict.into()) })
}

impl<'a> Transfer<'a> {
    fn of(plan: &'a Plan) -> Result<Self, FieldError> {
        let (citation, provider, consumer, data_set, has_purpose) = match &plan.body {
            Body::AccessExecuted(it) => {
                (it.authorisation, &it.provider, &it.consumer, &it.data_set, !it.purpose.is_empty())
            }
            Body::DataDelivered(it) => (it.authorisation, &it.provider, &it.consumer, &it.data_set, false),
            _ => return Err(FieldError::invalid("check.access", "must be an access or a delivery")),
        };

        let caller = BureauNumber(plan.record.submitter);
        let cited = citation.map(|leaf| LeafIndex(leaf.index));
        Ok(Self { caller, cited, provider, consumer, data_set, has_purpose })
    }

    /// The data set's grants from the provider to the consumer, and those under which the provider passes it on.
    fn candidates(&self, table: &Table, state: &Reading<'_>) -> ApiResult<Vec<LeafIndex>> {
        let names = state.names();

        // Citing a worse grant than there is would get the access flagged.
        for bureau in table.incomplete_bureaus() {
            let entry = state.get::<CatalogueEntry>(self.data_set);
            if entry.is_some_and(|entry| {
                entry.submitter == bureau || names.owner(&entry.provider) == Some(bureau)
            }) {
                let message = "the provider has more grants than a node searches: cite the grant by its leaf";
                return Err(Refused::new(Reason::InvalidRequest, message));
            }
        }

        let fits = |grant: &&Dossier| {
            let is_held_by = |name| grant.recipients().any(|party| party.is(name, names));
            if grant.provider.is(self.provider, names) {
                is_held_by(self.consumer)
            } else {
                is_held_by(self.provider) && self.may_be_onward_under(grant, names)
            }
        };
        let grants = table.naming(Kind::AuthorisationGranted, std::slice::from_ref(self.data_set));
        Ok(grants.into_iter().filter(fits).map(|grant| grant.leaf).collect())
    }

    /// Whether more than the grantor's word says that the provider has the data from it. Otherwise a bureau could
    /// publish the code of another's data, and have that data served under its own grant.
    fn may_be_onward_under(&self, grant: &Dossier, names: &Names) -> bool {
        let has_agreed = |bureau| grant.is_agreed_by(bureau, names);

        self.cited == Some(grant.leaf)
            || has_agreed(self.caller)
            || names.owner(self.provider).is_some_and(has_agreed)
    }
}

/// The newest of the closest grants that the caller may read, and the verdict with that citation.
fn closest(
    plan: &Plan,
    transfer: &Transfer<'_>,
    grants: &[LeafIndex],
    state: &Reading<'_>,
    now: UnixMillis,
) -> ApiResult<(Option<records::Leaf>, Verdict)> {
    let caller = transfer.caller;
    let at = plan.record.occurred_at.map_or(now, |time| UnixMillis(time.from_ms));
    let judge = |citation| {
        let Plan { record, body } = plan.citing(citation);
        check_access(state, &record, &body, caller, now).map(|checked| checked.verdict)
    };

    let mut judged = Vec::new();
    for leaf in grants.iter().rev() {
        let grant = state.get::<Authorisation>(leaf);
        let Some(grant) = grant.filter(|grant| may_read_authorisation(grant, caller, state)) else {
            continue;
        };

        let citation = Some(records::Leaf { index: leaf.0 });
        let verdict = judge(citation)?;
        let terms = grant.versions.iter().rfind(|version| version.effective <= at);
        let has_any = |flags: &[Flag]| flags.iter().any(|flag| verdict.has(*flag));

        let distance = Distance {
            is_for_other_data_or_recipient: has_any(&[Flag::A05, Flag::A07, Flag::A11]),
            is_not_in_force: verdict.has(Flag::A03),
            is_outside_terms: has_any(&[Flag::A06, Flag::A08]),
            is_indirect: !Party::new(&grant.grantee, None).is(transfer.consumer, state.names()),
            flag_count: verdict.0.count_ones(),
            is_purpose_missing: !transfer.has_purpose
                && terms.is_some_and(|terms| !terms.purposes.is_empty()),
        };
        judged.push((distance, (citation, verdict)));
    }

    match judged.into_iter().min_by_key(|(distance, _)| *distance) {
        Some((_, found)) => Ok(found),
        None => Ok((None, judge(None)?)),
    }
}
