//! A department writes only records in which it speaks for itself.

use muniment_core::follow_up::{FindingType, ReplyNote};
use muniment_core::terms::{Field, cited};
use muniment_core::v1::record::Body;
use muniment_core::{Flag, LeafIndex, v1};

use super::read::targets_of;
use super::{Department, Target, index_of, parties};
use crate::may_read::{FOLLOWED_MAX, Leaves};
use crate::state::Reading;
use crate::state::entities::{Application, Authorisation, Objection};

/// The fields whose correction would make a record a statement about something else.
const REDIRECTING: [&str; 7] = ["side", "application", "objection", "recall", "target", "field", "data_sets"];

/// Why a department may not write a record. It tells nothing about another's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutOfScope {
    /// The party in this field is not in its scope.
    Party(&'static str),
    /// This field refers to something that is not the department's.
    Reference(&'static str),
    /// Only the whole bureau may write such a record.
    Kind,
    /// It refers to a leaf that the state does not have yet.
    Later,
}

type Judged = Result<(), OutOfScope>;

struct Writer<'a, L> {
    department: &'a Department,
    leaves: &'a L,
    state: &'a Reading<'a>,
    /// The first leaf that the state lacks.
    end: LeafIndex,
}

impl Department {
    /// Whether it may submit a record.
    ///
    /// # Errors
    /// The outer one is the first error of `leaves`.
    pub fn may_write<L: Leaves>(
        &self,
        leaves: &L,
        record: &v1::Record,
        state: &Reading<'_>,
    ) -> Result<Judged, L::Error> {
        let writer = Writer { department: self, leaves, state, end: state.head().size.next_leaf() };

        // A later leaf could turn out to be another department's.
        let referred = cited(record).into_iter().chain(targets_of(record).into_iter().map(LeafIndex));
        if referred.max() >= Some(writer.end) {
            return Ok(Err(OutOfScope::Later));
        }

        match &record.body {
            Some(Body::Corrected(correction)) => writer.correction(correction),
            Some(Body::Annotated(annotation)) => writer.annotation(record, annotation),
            Some(Body::Disclosed(_)) => writer.addition(record, "target"),
            Some(Body::SubjectsListed(_)) => writer.addition(record, "references"),
            _ => Ok(writer.statement(record)),
        }
    }
}

impl<L: Leaves> Writer<'_, L> {
    /// Judges a record that is not about another.
    fn statement(&self, record: &v1::Record) -> Judged {
        self.own_side(record)?;
        self.citation(record, cited(record))
    }

    /// Whether a recorded statement is the department's. Any department can record a lookup in its bureau's name.
    fn is_own(&self, record: &v1::Record) -> bool {
        !matches!(record.body, Some(Body::LedgerRead(_))) && self.statement(record).is_ok()
    }

    /// Judges who speaks in a record, and returns the field that names the speaker, if one does.
    fn own_side(&self, record: &v1::Record) -> Result<Option<&'static str>, OutOfScope> {
        let party = |field, name: &str| {
            if self.has(name) { Ok(Some(field)) } else { Err(OutOfScope::Party(field)) }
        };

        match record.body.as_ref().ok_or(OutOfScope::Kind)? {
            Body::AccessExecuted(body) if body.side() == v1::Side::Consumer => {
                party("consumer", &body.consumer)
            }
            Body::AccessExecuted(v1::AccessExecuted { provider, .. })
            | Body::DataDelivered(v1::DataDelivered { provider, .. })
            | Body::CataloguePublished(v1::CataloguePublished { provider, .. })
            | Body::OnwardTransferConsented(v1::OnwardTransferConsented { provider, .. })
            | Body::DataRecalled(v1::DataRecalled { provider, .. }) => party("provider", provider),
            Body::DeliveryAcknowledged(v1::DeliveryAcknowledged { consumer, .. })
            | Body::UsageReported(v1::UsageReported { consumer, .. })
            | Body::DataDestroyed(v1::DataDestroyed { consumer, .. }) => party("consumer", consumer),
            Body::LicenceIssued(v1::LicenceIssued { issuer, .. })
            | Body::LicenceChanged(v1::LicenceChanged { issuer, .. })
            | Body::LicenceSuspended(v1::LicenceSuspended { issuer, .. })
            | Body::LicenceRevoked(v1::LicenceRevoked { issuer, .. }) => party("issuer", issuer),
            // An issuer may report another bureau's use. A sibling's would count as that sibling's own word.
            Body::LicenceUsed(body) if self.has(&body.issuer) && !self.is_of_bureau(&body.relying) => {
                Ok(Some("issuer"))
            }
            Body::LicenceUsed(body) => party("relying", &body.relying),
            Body::SharingApplied(body) => party("applicant", &body.applicant),
            Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) }) => {
                self.provides([&entry.data_set], "data_set")?;
                party("provider", &entry.provider)
            }
            Body::AuthorisationGranted(terms)
            | Body::AuthorisationAmended(v1::AuthorisationAmended { terms: Some(terms), .. }) => {
                let speaker = party("grantor", &terms.grantor)?;
                self.provides(&terms.data_sets, "data_sets")?;
                self.decides(terms.application).map(|()| speaker)
            }
            Body::AuthorisationDenied(body) => {
                let speaker = party("grantor", &body.grantor)?;
                self.decides(body.application).map(|()| speaker)
            }
            // The bureau records who looked up a person, whichever department that was.
            Body::LedgerRead(body)
                if self.state.names().bureau(&body.reader) == Some(self.department.bureau) =>
            {
                Ok(Some("reader"))
            }
            Body::LedgerRead(body) => party("reader", &body.reader),
            body => self.own_object(body).map(|()| None),
        }
    }

    /// Judges a decision that names no party.
    fn own_object(&self, body: &Body) -> Judged {
        let key = |leaf: Option<v1::Leaf>| index_of(leaf).map(LeafIndex);

        match body {
            Body::CatalogueWithdrawn(body) => self.provides([&body.data_set], "data_set"),
            Body::ApplicationWithdrawn(body) => {
                let known = key(body.application).and_then(|leaf| self.state.get::<Application>(&leaf));
                require(known.is_some_and(|known| self.has(&known.applicant)), "application")
            }
            Body::ObjectionAnswered(body) => {
                let known = key(body.objection).and_then(|leaf| self.state.get::<Objection>(&leaf));
                require(known.is_some_and(|known| self.has(&known.provider)), "objection")
            }
            // Their citation decides.
            Body::AuthorisationSuspended(_)
            | Body::AuthorisationResumed(_)
            | Body::AuthorisationRevoked(_) => Ok(()),
            _ => Err(OutOfScope::Kind),
        }
    }

    /// Judges the part that a record takes in a grant. Otherwise it could end a sibling's grant, or spend its quota.
    fn citation(&self, record: &v1::Record, cited: Option<LeafIndex>) -> Judged {
        if cited >= Some(self.end) {
            return Err(OutOfScope::Later);
        }
        let Some(grant) = cited.and_then(|leaf| self.state.get::<Authorisation>(&leaf)) else {
            return Ok(());
        };

        let gave = self.has(&grant.grantor);
        let receives = self.department.receives_under(grant, self.state.names());

        // The ledger counts by bureau. So a processor or a further provider would use a sibling's rows, or confirm its recall.
        let speaks_for_grantee = receives && !self.is_sibling(&grant.grantee);
        let has_quota = grant.versions.iter().any(|version| version.quota_rows > 0);
        let passes_on = receives && !self.is_sibling(&grant.grantor);

        let is_own = match &record.body {
            Some(Body::AccessExecuted(body)) if body.side() == v1::Side::Consumer => {
                speaks_for_grantee || receives && !has_quota
            }
            Some(Body::AccessExecuted(_) | Body::DataDelivered(_)) => gave || passes_on,
            Some(Body::UsageReported(_) | Body::DataDestroyed(_)) => speaks_for_grantee,
            Some(Body::LicenceUsed(_)) => gave || receives,
            _ => gave,
        };
        require(is_own, "authorisation")
    }

    /// Judges a record that adds to one of the department's own statements.
    fn addition(&self, record: &v1::Record, field: &'static str) -> Result<Judged, L::Error> {
        let targets = targets_of(record);
        let mut are_own = !targets.is_empty();

        for index in targets {
            let target = self.submitted(Some(index))?;
            are_own &= target
                .is_some_and(|target| self.is_own(&target.record) && belongs_to(record, &target.record));
        }
        Ok(require(are_own, field))
    }

    /// A record must still be the department's own after its correction.
    fn correction(&self, correction: &v1::Corrected) -> Result<Judged, L::Error> {
        let mut field = field_name(&correction.field);
        let mut target = index_of(correction.target);

        for _ in 0..=FOLLOWED_MAX {
            let Some(Target { record, .. }) = self.submitted(target)? else { break };
            let Some(Body::Corrected(earlier)) = &record.body else {
                return Ok(self.corrected(&record, &field, &correction.value));
            };

            if field == "value" {
                field = field_name(&earlier.field);
            }
            target = index_of(earlier.target);
        }
        Ok(Err(OutOfScope::Reference("target")))
    }

    fn corrected(&self, original: &v1::Record, field: &str, value: &str) -> Judged {
        let speaker = self.own_side(original).map_err(|_| OutOfScope::Reference("target"))?;

        let is_report = matches!(
            original.body,
            Some(Body::AccessExecuted(_) | Body::DataDelivered(_) | Body::LicenceUsed(_))
        );
        if is_report && field == "authorisation" {
            // Readers accept more spellings of a number than this, so only the plain one may cite anything.
            let cited = value.parse().ok().map(LeafIndex);
            require(cited.is_some() || !value.contains(char::is_numeric), "value")?;
            return self.citation(original, cited);
        }
        require(self.is_own(original), "target")?;

        if REDIRECTING.contains(&field) || !is_report && matches!(field, "authorisation" | "data_set") {
            return Err(OutOfScope::Kind);
        }

        let may_be_any_party = speaker != Some(field) && field != "relying";
        if !may_be_any_party && !self.has(value) {
            return Err(OutOfScope::Party("value"));
        }
        Ok(())
    }

    /// A reply binds the whole bureau, so it must not answer a finding about a sibling.
    fn annotation(&self, record: &v1::Record, annotation: &v1::Annotated) -> Result<Judged, L::Error> {
        let reply = ReplyNote::parse(&annotation.note);
        if reply.as_ref().is_some_and(|reply| reply.is_for_all) {
            return Ok(Err(OutOfScope::Kind));
        }

        let kind = reply.map(|reply| reply.kind);
        let mut is_own = self.may_answer(index_of(annotation.target), kind)?;
        for index in &record.references {
            is_own = is_own && self.may_answer(Some(*index), kind)?;
        }
        Ok(require(is_own, "target"))
    }

    /// `kind` is the type of the finding, unless the record only gets a note.
    fn may_answer(&self, index: Option<u64>, kind: Option<FindingType>) -> Result<bool, L::Error> {
        let Some(target) = Target::read(self.leaves, index, self.end)? else { return Ok(false) };
        if !self.department.is_concerned(
            self.leaves,
            &target.record,
            target.leaf,
            self.state,
            FOLLOWED_MAX,
        )? {
            return Ok(false);
        }

        let Some(kind) = kind else { return Ok(true) };
        let Some(Body::CaseOpened(case)) = &target.record.body else {
            return Ok(self.answers_for(&target, kind));
        };

        for index in &case.leaves {
            let accused = Target::read(self.leaves, Some(*index), target.leaf)?;
            if !accused.is_some_and(|accused| self.answers_for(&accused, kind)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a finding in a record that concerns the department is its own, even if a sibling is the other party.
    fn answers_for(&self, target: &Target, kind: FindingType) -> bool {
        let record = &target.record;
        let has_parties = parties(record).next().is_some() || cited(record).is_some();
        if kind == FindingType::Form && has_parties {
            return self.is_own(record);
        }
        if !parties(record).any(|(_, name)| self.is_sibling(&name)) {
            return true;
        }

        let accused = if target.stub.verdict.has(Flag::A11) { Field::Provider } else { Field::Consumer };
        parties(record).any(|(field, name)| field == accused && self.has(&name))
    }

    /// A record that the department's bureau has submitted.
    fn submitted(&self, index: Option<u64>) -> Result<Option<Target>, L::Error> {
        let target = Target::read(self.leaves, index, self.end)?;
        Ok(target.filter(|target| target.stub.submitter == self.department.bureau))
    }

    /// An answer closes an application, so all that it asks for must be the department's.
    fn decides(&self, application: Option<v1::Leaf>) -> Judged {
        let Some(leaf) = application else { return Ok(()) };
        let known = self.state.get::<Application>(&LeafIndex(leaf.index));

        self.provides(&known.ok_or(OutOfScope::Reference("application"))?.data_sets, "application")
    }

    fn provides<'d>(&self, data_sets: impl IntoIterator<Item = &'d String>, field: &'static str) -> Judged {
        require(data_sets.into_iter().all(|data_set| self.department.provides(data_set, self.state)), field)
    }

    fn has(&self, name: &str) -> bool {
        self.department.has(name, self.state.names())
    }

    fn is_of_bureau(&self, name: &str) -> bool {
        self.state.names().owner(name) == Some(self.department.bureau)
    }

    fn is_sibling(&self, name: &str) -> bool {
        self.is_of_bureau(name) && !self.has(name)
    }
}

/// Readers find the access of a list of persons by these values, and not by its reference.
fn belongs_to(addition: &v1::Record, target: &v1::Record) -> bool {
    let Some(Body::SubjectsListed(list)) = &addition.body else { return true };
    let Some(Body::AccessExecuted(access)) = &target.body else { return false };

    (&list.exchange, list.side, &list.subject_set) == (&access.exchange, access.side, &access.subject_set)
}

const fn require(is_own: bool, field: &'static str) -> Judged {
    if is_own { Ok(()) } else { Err(OutOfScope::Reference(field)) }
}

/// The last part of a corrected field's path, such as `authorisation` for `access_executed.authorisation.index`.
fn field_name(path: &str) -> String {
    let path = path.trim().to_ascii_lowercase();
    path.trim_end_matches(".index").rsplit('.').next().unwrap_or_default().to_owned()
}
