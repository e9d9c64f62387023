//! `FindAuthorisation`: lets the rules judge an access under each grant between its parties.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Reason, UnixMillis, Verdict, v1 as records};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_state_machine::state::entities::{Authorisation, CatalogueEntry};
use muniment_state_machine::state::names::Names;
use muniment_state_machine::{Checked, Reading, Scope, check_access};
use parking_lot::RwLock;

use super::dossier::{Dossier, Party};
use super::table::Table;
use crate::read::blocking;
use crate::read::check_access::{Plan, checked_plan, now};
use crate::read::leaf_reader::LeafReader;
use crate::read::secondary_index::Wanted;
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
    /// The same for items.
    is_item_missing: bool,
    /// The consumer is only the processor or a further recipient.
    is_indirect: bool,
    is_unconfirmed: bool,
}

/// A grant that an access could cite.
#[derive(Clone, Copy)]
struct Candidate {
    leaf: LeafIndex,
    /// Only its grantor says that the provider has the data from it. A bureau could publish the code of another's
    /// data, to have that data served under its own grant.
    is_unconfirmed: bool,
}

/// A grant that the caller may read, with the verdict for citing it.
struct Judged {
    leaf: LeafIndex,
    grantor: String,
    verdict: Verdict,
    distance: Distance,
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

    let index = service.index.clone();
    let found = blocking(move || search(&plan, &table, &LeafReader::of_node(&view, &index))).await?;

    Ok(v1::FindAuthorisationResponse { header, ..found })
}

/// The response without its header. Blocks.
fn search(
    plan: &Plan,
    table: &RwLock<Table>,
    reader: &LeafReader<'_>,
) -> ApiResult<v1::FindAuthorisationResponse> {
    let transfer = Transfer::of(plan)?;
    let now = now(reader.view);

    let (judged, uncited) = reader.view.state.read(|state| -> ApiResult<_> {
        let grants = transfer.candidates(&table.read(), state)?;
        let judged = closest_first(plan, &transfer, &grants, state, now)?;
        Ok((judged, transfer.check(plan, None, state, now)?.verdict))
    })??;

    let mut found = judged.first();
    let mut unconfirmed = None;
    if let Some(closest) = found
        && closest.distance.is_unconfirmed
        && !transfer.has_reported_source(&closest.grantor, reader)?
    {
        unconfirmed = Some(closest);
        found = judged.iter().find(|grant| !grant.distance.is_unconfirmed);
    }

    let citation = |grant: &Judged| records::Leaf { index: grant.leaf.0 };
    Ok(v1::FindAuthorisationResponse {
        header: None,
        authorisation: found.map(citation),
        verdict: Some(found.map_or(uncited, |grant| grant.verdict).into()),
        unconfirmed: unconfirmed.map(citation),
    })
}

impl<'a> Transfer<'a> {
    fn of(plan: &'a Plan) -> Result<Self, FieldError> {
        let (citation, provider, consumer, data_set, has_purpose) = match &plan.body {
            Body::AccessExecuted(access) => (
                access.authorisation,
                &access.provider,
                &access.consumer,
                &access.data_set,
                !access.purpose.is_empty(),
            ),
            Body::DataDelivered(delivery) => {
                (delivery.authorisation, &delivery.provider, &delivery.consumer, &delivery.data_set, false)
            }
            _ => return Err(FieldError::invalid("check.access", "must be an access or a delivery")),
        };

        let caller = BureauNumber(plan.record.submitter);
        let cited = citation.map(|leaf| LeafIndex(leaf.index));
        Ok(Self { caller, cited, provider, consumer, data_set, has_purpose })
    }

    /// The data set's grants from the provider to the consumer, and those under which the provider passes it on.
    fn candidates(&self, table: &Table, state: &Reading<'_>) -> ApiResult<Vec<Candidate>> {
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

        let candidate = |grant: &Dossier| {
            let is_direct = grant.provider.is(self.provider, names);
            let holder = if is_direct { self.consumer } else { self.provider };
            let is_held = grant.recipients().any(|party| party.is(holder, names));

            is_held.then(|| Candidate {
                leaf: grant.leaf,
                is_unconfirmed: !is_direct && !self.is_agreed(grant, names),
            })
        };
        let grants = table.naming(Kind::AuthorisationGranted, std::slice::from_ref(self.data_set));
        Ok(grants.into_iter().filter_map(candidate).collect())
    }

    /// Whether the caller cites a grant, or its bureau or the provider's gave it or applied for it.
    fn is_agreed(&self, grant: &Dossier, names: &Names) -> bool {
        let has_agreed = |bureau| grant.is_agreed_by(bureau, names);

        self.cited == Some(grant.leaf)
            || has_agreed(self.caller)
            || names.owner(self.provider).is_some_and(has_agreed)
    }

    /// Whether the caller's bureau has reported that the provider got the data set from a grantor. Blocks.
    fn has_reported_source(&self, grantor: &str, reader: &LeafReader<'_>) -> ApiResult<bool> {
        let question = reader.view.state.read(|state| records::Question {
            kinds: [Kind::AccessExecuted, Kind::DataDelivered].map(|kind| kind.number().into()).into(),
            submitters: vec![self.caller.0],
            providers: state.names().synonyms(grantor),
            consumers: state.names().synonyms(self.provider),
            data_sets: vec![self.data_set.clone()],
            // An expired report does not count, whether or not this node still has it.
            accepted: Some(records::Period { from_ms: state.expired_before().0, to_ms: 0 }),
            ..Default::default()
        })?;

        let wanted = Wanted::of(&question, Scope::Submitters);
        let report = reader.first(wanted, |stub, record| question.matches(stub, Some(record)))?;
        Ok(report.is_some())
    }

    fn check(
        &self,
        plan: &Plan,
        citation: Option<LeafIndex>,
        state: &Reading<'_>,
        now: UnixMillis,
    ) -> ApiResult<Checked> {
        let Plan { record, body, .. } = plan.citing(citation.map(|leaf| records::Leaf { index: leaf.0 }));
        Ok(check_access(state, &record, &body, self.caller, now)?)
    }
}

/// The grants that the caller may read. Of equally close ones, the newest comes first.
fn closest_first(
    plan: &Plan,
    transfer: &Transfer<'_>,
    grants: &[Candidate],
    state: &Reading<'_>,
    now: UnixMillis,
) -> ApiResult<Vec<Judged>> {
    let at = plan.record.occurred_at.map_or(now, |time| UnixMillis(time.from_ms));

    let mut judged = Vec::new();
    for &Candidate { leaf, is_unconfirmed } in grants.iter().rev() {
        let grant = state.get::<Authorisation>(&leaf);
        let Some(grant) = grant.filter(|grant| plan.caller.may_read_grant(grant, state)) else {
            continue;
        };

        let Checked { verdict, unstated, .. } = transfer.check(plan, Some(leaf), state, now)?;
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
            is_item_missing: unstated.has(Flag::A06),
            is_unconfirmed,
        };
        judged.push(Judged { leaf, grantor: grant.grantor.clone(), verdict, distance });
    }

    judged.sort_by_key(|grant| grant.distance);
    Ok(judged)
}
