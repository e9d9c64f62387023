//! A ledger of three bureaus, and records for it.

use muniment_core::admission::{Admission, Submission};
use muniment_core::batch::{BatchHeader, SealMark, SubmittedRecord, encode_admission_part, encode_batch};
use muniment_core::contact::Contact;
use muniment_core::cosignature::{CosigningKey, LogKey};
use muniment_core::digest::record_digest;
use muniment_core::founding::{Founder, Founding};
use muniment_core::keys::SigningKey;
use muniment_core::note::VerifierKey;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Leaf, Period, Record, Time};
use muniment_core::{
    Blind, BureauNumber, Judged, Kind, LeafIndex, LogIndex, NodeId, RaftTerm, RequestId, RulesVersion, Suite,
    TreeSize, UnixMillis, Verdict, possession, record,
};
use muniment_state_machine::judge::Original;
use muniment_state_machine::replay::{Replay, Submitted};
use muniment_state_machine::{
    Applied, EntryPosition, Halt, Ledger, Outcome, PartOutcome, StoreFault, verify_batch,
};

pub(crate) const ORIGIN: &str = "example.org/ledger";
/// 2024-03-01T00:00:00Z: the time of a scene's first entry.
pub(crate) const START: u64 = 1_709_251_200_000;
pub(crate) const MINUTE: u64 = 60_000;
pub(crate) const DAY: u64 = 24 * 60 * MINUTE;

pub(crate) const HEFEI: u32 = 1;
pub(crate) const BOZHOU: u32 = 2;
pub(crate) const WUHU: u32 = 3;

pub(crate) const PROVIDER: &str = "org:hefei-health";
pub(crate) const CONSUMER: &str = "org:bozhou-clinic";
pub(crate) const DATA_SET: &str = "dataset:vaccinations";
pub(crate) const OTHER_DATA_SET: &str = "dataset:births";

#[derive(Clone)]
pub(crate) struct Scene {
    pub(crate) founding: Founding,
    pub(crate) ledger: Ledger,
    /// Judges each leaf again, as an audit would. `None` if a test replaces the rules.
    pub(crate) replay: Option<Replay>,
    /// What the leader's clock shows.
    pub(crate) now: u64,
    pub(crate) log_index: u64,
    ids: u64,
    /// The leaves so far, as corrections read them.
    originals: Vec<Option<Original>>,
}

/// Reads the earlier records of entries that have no corrections.
pub(crate) fn no_original(leaf: LeafIndex) -> Result<Option<Original>, Halt> {
    Err(Halt::Store(StoreFault(format!("leaf {leaf} is read"))))
}

pub(crate) fn restored_from(
    founding: &Founding,
    dump: &[u8],
) -> Result<Ledger, muniment_state_machine::RestoreError> {
    Ledger::restore(founding, dump, muniment_state_machine::Keep::InMemory)
}

pub(crate) fn state_digest_of(
    ledger: &Ledger,
    index_root: muniment_core::Hash,
) -> muniment_core::state_digest::StateDigest {
    let view = ledger.view();
    view.state_digest(view.digest().unwrap(), index_root)
}

pub(crate) fn admission_key(bureau: u32) -> SigningKey {
    SigningKey::from_seed(&[0xa0 + u8::try_from(bureau).unwrap(); 32])
}

fn log_key(suite: Suite, bureau: u8) -> Option<VerifierKey> {
    let key = || LogKey::from_seed(ORIGIN, &[0x70 + bureau; 32]).unwrap();
    (suite == Suite::Sha256).then(|| key().verifier_key().clone())
}

/// A cosigning key and a log key of a bureau's node, as their texts.
pub(crate) fn note_keys(suite: Suite, bureau: u32, code: &str) -> (VerifierKey, Option<VerifierKey>) {
    let bureau = u8::try_from(bureau).unwrap();
    let cosigning =
        CosigningKey::from_seed(suite, &format!("{ORIGIN}/{code}"), &[0xc0 + bureau; 32]).unwrap();
    (cosigning.verifier_key().clone(), log_key(suite, bureau))
}

pub(crate) fn founding(suite: Suite) -> Founding {
    let founder = |number: u32, code: &str, region: &str| {
        let (cosigning_key, log_key) = note_keys(suite, number, code);
        Founder {
            number: BureauNumber(number),
            code: code.to_owned(),
            region: region.to_owned(),
            official_code: None,
            node_id: NodeId(number.into()),
            cosigning_key,
            admission_key: admission_key(number).public_key().to_bytes(),
            log_key,
            contact: Contact {
                trust_domain: format!("{code}.example"),
                peer_address: format!("{code}.example:7444"),
                client_address: format!("{code}.example:7443"),
                ca_certificate: vec![0x30, 0],
            },
        }
    };
    let founders = vec![
        founder(HEFEI, "hefei", "gbt2260:340100"),
        founder(BOZHOU, "bozhou", "gbt2260:341600"),
        founder(WUHU, "wuhu", "gbt2260:340200"),
    ];
    let founding =
        Founding { origin: ORIGIN.to_owned(), suite, rules: muniment_core::RulesVersion::FIRST, founders };
    founding.validate().unwrap();
    founding
}

impl Scene {
    pub(crate) fn new(suite: Suite) -> Self {
        Self::of(founding(suite))
    }

    pub(crate) fn of(founding: Founding) -> Self {
        let ledger = Ledger::found(&founding);
        Self {
            replay: Some(Replay::new(&founding.clone().into())),
            founding,
            ledger,
            now: START,
            log_index: 0,
            ids: 0,
            originals: Vec::new(),
        }
    }

    pub(crate) fn newest(suite: Suite) -> Self {
        Self::of(Founding { rules: RulesVersion::NEWEST, ..founding(suite) })
    }

    /// A record of this ledger as a bureau submits it now.
    pub(crate) fn record(&self, submitter: u32, body: impl Into<BodyOf>) -> Record {
        Record {
            schema_version: 1,
            ledger_id: self.founding.ledger_id().0.to_vec(),
            submitter,
            actor: Some(v1::Actor { system: "system:exchange".to_owned(), ..v1::Actor::default() }),
            occurred_at: Some(Time::at(UnixMillis(self.now))),
            body: Some(body.into().0),
            ..Record::default()
        }
    }

    pub(crate) fn id(&mut self) -> RequestId {
        self.ids += 1;
        let mut random = [0; 10];
        random[2..].copy_from_slice(&self.ids.to_be_bytes());
        RequestId::new(UnixMillis(self.now), random)
    }

    /// Submits records of a bureau under a new id, as one entry.
    pub(crate) fn submit(&mut self, bureau: u32, records: &[Record]) -> Vec<Outcome> {
        let id = self.id();
        self.submit_as(bureau, id, records)
    }

    /// Submits records of a bureau under an id, as one entry.
    pub(crate) fn submit_as(&mut self, bureau: u32, id: RequestId, records: &[Record]) -> Vec<Outcome> {
        let part = self.part(&admission_key(bureau), &[(id, records)]);
        self.outcomes_of(part)
    }

    /// Applies an entry of one admission.
    pub(crate) fn outcomes_of(&mut self, part: Vec<u8>) -> Vec<Outcome> {
        match self.apply(&[part]).parts.remove(0) {
            PartOutcome::Admission(admission) => admission.outcomes,
            other => panic!("an admission went in: {other:?}"),
        }
    }

    pub(crate) fn outcome(&mut self, bureau: u32, body: impl Into<BodyOf>) -> Outcome {
        self.submit(bureau, &[self.record(bureau, body)]).remove(0)
    }

    /// Submits one record, checks that it is appended without flags, and returns its leaf.
    pub(crate) fn append(&mut self, bureau: u32, body: impl Into<BodyOf>) -> LeafIndex {
        match self.outcome(bureau, body) {
            Outcome::Appended { leaf, verdict: Verdict::NONE, reused_request_id: false } => leaf,
            other => panic!("expected a leaf without flags: {other:?}"),
        }
    }

    /// Two of the three members' bureaus submit one body: it takes effect with the second leaf.
    pub(crate) fn agree(&mut self, body: impl Into<BodyOf>) -> LeafIndex {
        let BodyOf(body) = body.into();
        self.append(HEFEI, body.clone());
        self.append(BOZHOU, body)
    }

    /// Makes a bureau a supervisor.
    pub(crate) fn appoint(&mut self, bureau: u32) {
        self.agree(v1::BureauUpdated {
            number: bureau,
            name: "Data bureau".to_owned(),
            region: "gbt2260:340000".to_owned(),
            roles: vec![v1::Role::Supervisor.into()],
            ..v1::BureauUpdated::default()
        });
    }

    /// The body that binds a service's key to a bureau.
    pub(crate) fn binding(&self, fingerprint: u8, bureau: u32, key: &SigningKey) -> v1::CertificateBound {
        let fingerprint = [fingerprint; 32];
        let ledger = self.founding.ledger_id();
        v1::CertificateBound {
            fingerprint: fingerprint.to_vec(),
            admission_key: key.public_key().to_bytes().to_vec(),
            valid: Some(Period { from_ms: 0, to_ms: 0 }),
            bureau,
            possession: possession::prove(key, &ledger, BureauNumber(bureau), &fingerprint).to_vec(),
            ..v1::CertificateBound::default()
        }
    }

    /// Submits one record under a key, and describes the outcome.
    pub(crate) fn signed_by(&mut self, key: &SigningKey, record: Record) -> String {
        let id = self.id();
        let part = self.part(key, &[(id, &[record])]);
        describe(&self.outcomes_of(part)[0])
    }

    pub(crate) fn part(&self, key: &SigningKey, submissions: &[(RequestId, &[Record])]) -> Vec<u8> {
        let records = submissions.iter().flat_map(|(_, records)| records.iter());
        let encoded: Vec<Vec<u8>> = records.map(|record| record::encode(record).unwrap()).collect();
        let listed = submissions.iter().map(|(request_id, records)| Submission {
            request_id: *request_id,
            count: u32::try_from(records.len()).unwrap(),
        });
        self.part_of_bytes(key, listed.collect(), &encoded)
    }

    /// An admission of any bytes, signed. Equal bytes get equal blinds: a retry is the same.
    pub(crate) fn part_of_bytes(
        &self,
        key: &SigningKey,
        submissions: Vec<Submission>,
        records: &[Vec<u8>],
    ) -> Vec<u8> {
        let blind = |bytes: &[u8]| Blind(*Suite::Blake3.hash(&[bytes]).0.first_chunk().unwrap());
        let records: Vec<_> =
            records.iter().map(|bytes| SubmittedRecord { blind: blind(bytes), bytes }).collect();
        let suite = self.founding.suite;
        let digests = records.iter().map(|record| record_digest(suite, &record.blind, record.bytes));
        let admission = Admission::sign(suite, ORIGIN, key, UnixMillis(self.now), submissions, digests);
        encode_admission_part(&admission, &records)
    }

    pub(crate) fn header(&self) -> BatchHeader {
        BatchHeader {
            rules: RulesVersion(1),
            ledger_id: self.founding.ledger_id(),
            proposed_at: UnixMillis(self.now),
            seal: SealMark::None,
            applied_size: TreeSize(0),
            root_prefix: [0; 8],
        }
    }

    pub(crate) fn apply(&mut self, parts: &[Vec<u8>]) -> Applied {
        self.apply_bytes(encode_batch(&self.header(), parts))
    }

    pub(crate) fn apply_bytes(&mut self, bytes: Vec<u8>) -> Applied {
        self.log_index += 1;
        let at = EntryPosition { log_index: LogIndex(self.log_index), raft_term: RaftTerm(1) };
        let batch = verify_batch(&self.ledger.context(), bytes.into());
        let epoch = self.ledger.state().members().epoch;
        let applied =
            self.ledger.apply::<Halt>(at, &batch, |leaf| Ok(original(&self.originals, leaf))).unwrap();
        // The replay has no handovers, so it can detect the next epoch's start only by a later time.
        self.now += u64::from(self.ledger.state().members().epoch != epoch);
        applied.leaves.iter().for_each(check_judged);
        for leaf in &applied.leaves {
            let (record, bytes, digest) =
                (record::decode(&leaf.record, None).ok(), &leaf.record, &leaf.record_digest);
            let needed = self.replay.as_ref().zip(record.as_ref());
            let needed = needed.and_then(|(replay, record)| replay.needed_original(&leaf.stub, record));
            let original = needed.and_then(|leaf| original(&self.originals, leaf));
            let submitted = record.as_ref().map(|record| Submitted {
                record,
                bytes,
                digest,
                original: original.as_ref(),
            });
            let replayed =
                self.replay.as_mut().map_or(Ok(()), |replay| replay.leaf(&leaf.stub, submitted).unwrap());
            assert_eq!(replayed, Ok(()), "{record:?}");
            self.originals.push(record.map(|record| Original { stub: leaf.stub, record: Some(record) }));
        }
        applied
    }

    /// Publishes Hefei's two data sets, grants [`DATA_SET`] to Bozhou indefinitely, and returns the grant.
    pub(crate) fn granted(&mut self) -> LeafIndex {
        self.append(HEFEI, published(DATA_SET));
        self.append(HEFEI, published(OTHER_DATA_SET));
        self.append(HEFEI, grant(&[DATA_SET], 0, 0))
    }

    pub(crate) fn dump(&self) -> Vec<u8> {
        let mut dump = Vec::new();
        self.ledger
            .view()
            .dump_memory(&self.founding.ledger_id(), &mut |bytes| dump.extend_from_slice(bytes));
        dump
    }
}

fn original(originals: &[Option<Original>], leaf: LeafIndex) -> Option<Original> {
    originals[usize::try_from(leaf.0).unwrap()].clone()
}

/// Checks that all raised flags are reported as judged, and that a withheld record reports no more as judged.
fn check_judged(leaf: &muniment_state_machine::Leaf) {
    let (stub, record) = (&leaf.stub, record::decode(&leaf.record, None).ok());
    let [open, withheld] = [record.as_ref(), None].map(|record| Judged::of_leaf(stub, record).unwrap());
    let (raised, judged) = (stub.verdict, open.flags);
    let name = record.as_ref().map_or("the ledger's own", name_of);
    assert_eq!(raised.0 & !judged.0, 0, "{name} is flagged {raised}, judged is {judged}");
    assert_eq!(withheld.flags.0 & !judged.0, 0, "{name}: withheld {}, judged {judged}", withheld.flags);
    assert_eq!(
        judged.0 & !(withheld.flags.0 | withheld.if_stated.0),
        0,
        "{name}: {withheld:?}, judged {judged}"
    );
}

/// One step of a test: its name, the submitter, the body and the expected outcome.
pub(crate) type TestStep = (&'static str, u32, BodyOf, &'static str);

pub(crate) fn check(scene: &mut Scene, steps: Vec<TestStep>) {
    for (name, bureau, body, expected) in steps {
        assert_eq!(describe(&scene.outcome(bureau, body)), expected, "{name}");
    }
}

pub(crate) struct BodyOf(pub(crate) Body);

impl From<Body> for BodyOf {
    fn from(body: Body) -> Self {
        Self(body)
    }
}

macro_rules! bodies {
    ($($kind:ident)+) => {
        $(impl From<v1::$kind> for BodyOf {
            fn from(body: v1::$kind) -> Self {
                Self(Body::$kind(body))
            }
        })+
    };
}

bodies! {
    AccessExecuted Annotated ApplicationWithdrawn AuthorisationAmended AuthorisationDenied AuthorisationGranted
    AuthorisationResumed AuthorisationRevoked AuthorisationSuspended BureauRegistered BureauSuspended BureauUpdated
    CalendarAdopted CaseClosed CaseOpened CatalogueWithdrawn CataloguePublished CatalogueUpdated CertificateBound
    CertificateRevoked DataDelivered DataDestroyed DataRecalled DeliveryAcknowledged Disclosed DisputeDecided
    DisputeEscalated DisputeOpened LegalHoldLifted LegalHoldSet LicenceChanged LicenceIssued LicenceRevoked
    LicenceSuspended LicenceUsed MemberAdmitted MemberCapabilities MemberRemoved ObjectionAnswered ObjectionRaised
    OnwardTransferConsented PolicyAdopted ProposalWithdrawn Recovery RuleSetAdopted SharingApplied UsageReported VocabularyAdopted
}

pub(crate) fn at(leaf: LeafIndex) -> Option<Leaf> {
    Some(Leaf { index: leaf.0 })
}

pub(crate) fn published(data_set: &str) -> v1::CataloguePublished {
    v1::CataloguePublished {
        data_set: data_set.to_owned(),
        provider: PROVIDER.to_owned(),
        title: "A data set".to_owned(),
        share_class: v1::ShareClass::Conditional.into(),
        version: 1,
        ..v1::CataloguePublished::default()
    }
}

pub(crate) fn application(data_sets: &[&str]) -> v1::SharingApplied {
    v1::SharingApplied {
        applicant: CONSUMER.to_owned(),
        data_sets: data_sets.iter().map(|data_set| (*data_set).to_owned()).collect(),
        period: Some(Period { from_ms: START, to_ms: 0 }),
        purposes: vec!["care".to_owned()],
        ..v1::SharingApplied::default()
    }
}

pub(crate) fn grant(data_sets: &[&str], from_ms: u64, to_ms: u64) -> v1::AuthorisationGranted {
    v1::AuthorisationGranted {
        grantor: PROVIDER.to_owned(),
        grantee: CONSUMER.to_owned(),
        data_sets: data_sets.iter().map(|data_set| (*data_set).to_owned()).collect(),
        valid: Some(Period { from_ms, to_ms }),
        ..v1::AuthorisationGranted::default()
    }
}

pub(crate) fn access(exchange: &str, authorisation: Option<LeafIndex>) -> v1::AccessExecuted {
    v1::AccessExecuted {
        side: v1::Side::Consumer.into(),
        exchange: exchange.to_owned(),
        authorisation: authorisation.and_then(at),
        provider: PROVIDER.to_owned(),
        consumer: CONSUMER.to_owned(),
        data_set: DATA_SET.to_owned(),
        outcome: v1::Outcome::Succeeded.into(),
        rows: 1,
        ..v1::AccessExecuted::default()
    }
}

/// Describes an outcome in a short string: a leaf with its flags, a duplicate or a rejection.
pub(crate) fn describe(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Appended { verdict, .. } => format!("leaf {verdict}").trim_end().to_owned(),
        Outcome::Duplicate { leaf: Some(leaf) } => format!("duplicate of {leaf}"),
        Outcome::Duplicate { leaf: None } => "duplicate, not compared".to_owned(),
        Outcome::Rejected(rejection) => format!("{} {}", rejection.reason, rejection.field),
    }
}

pub(crate) fn name_of(record: &Record) -> &'static str {
    record::kind(record).map_or("no kind", |kind: Kind| kind.row().name)
}
