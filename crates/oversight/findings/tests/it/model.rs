//! A ledger in memory, with the real rules and read rights.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use futures::executor::block_on;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, stream};
use muniment_client::{LedgerRecord, Refusal};
use muniment_core::contact::Contact;
use muniment_core::cosignature::CosigningKey;
use muniment_core::follow_up::ToldClosing;
use muniment_core::founding::{Founder, Founding};
use muniment_core::keys::SigningKey;
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUsed, Question, Record};
use muniment_core::{
    ActsFor, Blind, BureauNumber, Flag, Hash, Kind, LeafIndex, NodeId, Reason, RulesVersion, Stub, Suite,
    UnixMillis, Verdict, record, retention,
};
use muniment_findings::Evaluator;
use muniment_findings::reports::{Findings, Listed, Reconciliation, Selection};
use muniment_findings_cache::Followed;
use muniment_proto::error_report::ErrorReport;
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse, LicenceStatus, ResponseHeader};
use muniment_reader::licence_records::decided_licence;
use muniment_reader::{Basis, Directory, Source, Visit, VisitWhile};
use muniment_state_machine::judge::Original;
use muniment_state_machine::replay::{Deviation, Replay, Submitted};
use muniment_state_machine::state::StateView;
use muniment_state_machine::{
    Department, Leaves, LicenceCorrections, check_access, may_read_among, told_closing,
};
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor};
use serde_json::{Value, json};

use crate::invariants::Run;
use crate::samples::{AUDITOR, DAY, roles};

const ORIGIN: &str = "example.org/ledger";

pub(crate) static RECORD: LazyLock<MessageDescriptor> = LazyLock::new(|| {
    DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET)
        .unwrap()
        .get_message_by_name("muniment.v1.Record")
        .unwrap()
});

static FOUNDING: LazyLock<Founding> = LazyLock::new(|| {
    let founder = |(number, code): (u8, &str)| Founder {
        number: BureauNumber(number.into()),
        code: code.to_owned(),
        region: "gbt2260:340100".to_owned(),
        official_code: None,
        node_id: NodeId(number.into()),
        cosigning_key: CosigningKey::from_seed(Suite::Blake3, &format!("{ORIGIN}/{code}"), &[number; 32])
            .unwrap()
            .verifier_key()
            .clone(),
        admission_key: SigningKey::from_seed(&[0xa0 + number; 32]).public_key().to_bytes(),
        log_key: None,
        contact: Contact {
            trust_domain: format!("{code}.example"),
            peer_address: format!("{code}.example:7444"),
            client_address: format!("{code}.example:7443"),
            ca_certificate: vec![0x30, 0],
        },
    };
    let founders = (1..).zip(["hefei", "bozhou", "wuhu", "auditor"]).map(founder).collect();
    Founding { origin: ORIGIN.to_owned(), suite: Suite::Blake3, rules: RulesVersion::NEWEST, founders }
});

pub(crate) type OnCheck = fn(CheckAccessResponse) -> Option<CheckAccessResponse>;

#[derive(Clone)]
pub(crate) struct Model {
    founding: Founding,
    pub(crate) rules: RulesVersion,
    replay: Replay,
    /// By leaf. A refused record leaves a gap.
    pub(crate) records: Vec<Option<LedgerRecord>>,
    /// Also the refused ones, each with the clock before it.
    pub(crate) submitted: Vec<(u64, Record)>,
    /// The ledger's clock.
    pub(crate) now: u64,
    /// How far the readers' clocks are past it.
    pub(crate) later: u64,
    /// Whether readers take it for a copy that may be behind.
    pub(crate) may_be_stale: bool,
    /// What the member that is asked makes of the true response to a check.
    pub(crate) on_check: OnCheck,
    /// A leaf that the member withholds from every list.
    pub(crate) hidden: Option<u64>,
    /// Whether the member still serves expired reports.
    pub(crate) keeps_expired: bool,
    /// How many questions it has answered.
    pub(crate) questions: Arc<AtomicUsize>,
}

impl Model {
    /// A ledger whose fourth bureau is a supervisor.
    pub(crate) fn new(now: u64) -> Self {
        Self::under(RulesVersion::NEWEST, now)
    }

    pub(crate) fn under(rules: RulesVersion, now: u64) -> Self {
        let founding = Founding { rules, ..FOUNDING.clone() };
        let mut model = Self {
            replay: Replay::new(&founding.clone().into()),
            founding,
            rules,
            records: Vec::new(),
            submitted: Vec::new(),
            now,
            later: Self::LATER_MS,
            may_be_stale: false,
            on_check: Some,
            hidden: None,
            keeps_expired: false,
            questions: Arc::default(),
        };
        model.adopt(&roles(now, AUDITOR, &["ROLE_SUPERVISOR"]));
        model
    }

    /// Has a majority submit a proposal.
    pub(crate) fn adopt(&mut self, proposal: &Value) {
        for bureau in 1..=3 {
            self.submit(bureau, proposal).expect("it is accepted");
        }
    }

    pub(crate) fn caller(&self, bureau: u32) -> Caller<'_> {
        self.acting_for(bureau, &[])
    }

    /// A department of a bureau, or all of it if the scope is empty.
    pub(crate) fn acting_for(&self, bureau: u32, scope: &[&str]) -> Caller<'_> {
        let acts_for = (!scope.is_empty()).then(|| ActsFor::new(scope.iter().copied()).unwrap());
        let department = acts_for.map(|acts_for| Department { bureau: BureauNumber(bureau), acts_for });
        Caller { model: self, state: self.replay.view(), bureau: BureauNumber(bureau), department }
    }
}

impl Run for Model {
    const LATER_MS: u64 = 2 * DAY;

    fn submit(&mut self, bureau: u32, json: &Value) -> Option<u64> {
        self.append(
            bureau,
            DynamicMessage::deserialize(RECORD.clone(), json).unwrap().transcode_to().unwrap(),
        )
    }

    fn reconcile(&self, caller: u32, period: &Range<u64>) -> Value {
        let listed = Listed { matched: true, involving: None, count: usize::MAX };
        let period = UnixMillis(period.start)..UnixMillis(period.end);
        json!(block_on(Reconciliation::read(&self.caller(caller), &period, listed)).unwrap())
    }

    fn findings(&self, caller: u32, bureau: Option<u32>) -> Vec<Value> {
        self.findings_since(caller, bureau, 0)
    }

    fn views(&self, caller: u32) -> Vec<Value> {
        let source = self.caller(caller);
        let records: Vec<_> = self.records.iter().flatten().map(|found| source.shown(found)).collect();
        let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
        block_on(evaluator.views(&records))
            .unwrap()
            .iter()
            .map(|view| view.to_json(&evaluator.bureaus))
            .collect()
    }
}

impl Model {
    pub(crate) fn append(&mut self, bureau: u32, mut record: Record) -> Option<u64> {
        (record.schema_version, record.submitter) = (1, bureau);
        self.submitted.push((self.now, record.clone()));
        self.now += 1;
        let (kind, time, zero) = (record::kind(&record)?, record.occurred_at?, Hash([0; 32]));
        let mut stub = Stub {
            kind: kind.number(),
            rules: self.rules,
            class: kind.row().class,
            historic: record.historic,
            confidential: record::is_confidential(&record),
            imprecise: time.until_ms != 0,
            submitter: BureauNumber(bureau),
            accepted_at: UnixMillis(self.now),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(time.from_ms),
            content: zero,
        };
        let (leaf, bytes) = (LeafIndex(self.records.len() as u64), record.encode_to_vec());
        let digest = Suite::Blake3.hash(&[&bytes]);
        let original = self.replay.needed_original(&stub, &record).and_then(|leaf| {
            let earlier = self.records[usize::try_from(leaf.0).unwrap()].as_ref()?;
            Some(Original { stub: earlier.stub, record: Some(earlier.record.clone()?) })
        });
        let submitted =
            Submitted { record: &record, bytes: &bytes, digest: &digest, original: original.as_ref() };
        match self.replay.leaf(&stub, Some(submitted)).unwrap() {
            Ok(()) => {}
            Err(Deviation::Verdict { computed, .. }) => stub.verdict = computed,
            Err(_) => {
                self.records.push(None);
                return None;
            }
        }
        let content = Content::Open { blind: Blind([0; 16]), record: bytes };
        self.records.push(Some(LedgerRecord {
            leaf,
            stub,
            content,
            record: Some(record),
            record_digest: digest,
            included_in: None,
        }));
        Some(leaf.0)
    }

    pub(crate) fn findings_since(&self, caller: u32, bureau: Option<u32>, since_ms: u64) -> Vec<Value> {
        let (source, selection) =
            (self.caller(caller), Selection { bureau: bureau.map(BureauNumber), ..Selection::default() });
        let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
        let found = block_on(Findings::of_acceptance(
            &mut evaluator,
            &(UnixMillis(since_ms)..UnixMillis(u64::MAX)),
            &selection,
        ))
        .unwrap();
        serde_json::from_value(json!(found.list())).unwrap()
    }
}

/// The ledger as one bureau, or one of its departments, may read it.
pub(crate) struct Caller<'a> {
    model: &'a Model,
    pub(crate) state: StateView,
    bureau: BureauNumber,
    department: Option<Department>,
}

impl Caller<'_> {
    fn at(&self, leaf: LeafIndex) -> Option<&LedgerRecord> {
        self.model.records.get(usize::try_from(leaf.0).ok()?)?.as_ref()
    }

    fn cleared(&self, licence: &str, used: &Record) -> Verdict {
        let mut corrections = LicenceCorrections::default();
        let mut decisions = Vec::new();

        for found in self.model.records.iter().flatten().filter(|found| !found.stub.confidential) {
            // A correction can name a gap.
            _ = corrections.add(self, found.leaf);

            let record = found.record.as_ref().unwrap();
            if decided_licence(found).is_some_and(|(_, number)| number == licence) {
                decisions.push((found.leaf, found.stub, record.clone()));
            }
        }
        self.state.read(|state| corrections.cleared(state, &decisions, used)).unwrap()
    }

    fn may_read(&self, found: &LedgerRecord) -> bool {
        let record = found.record.as_ref().unwrap();
        let may_read =
            self.state.read(|state| match may_read_among(self, record, found.leaf, self.bureau, state) {
                Ok(true) if let Some(own) = &self.department => own.may_read(self, record, found.leaf, state),
                of_bureau => of_bureau,
            });
        may_read == Ok(Ok(true))
    }

    fn shown(&self, found: &LedgerRecord) -> LedgerRecord {
        if self.is_expired(found) && !self.model.keeps_expired {
            return LedgerRecord {
                content: Content::DELETED,
                record: None,
                record_digest: Hash([0; 32]),
                ..*found
            };
        }
        if self.may_read(found) { found.clone() } else { withheld(found) }
    }

    fn is_expired(&self, found: &LedgerRecord) -> bool {
        retention::is_expired(&found.stub, self.state.expired_before())
    }

    /// Whether a question lies outside the scope of a department.
    fn is_out_of_scope(&self, question: &Question) -> bool {
        let Some(own) = self.department.as_ref().filter(|_| !question.is_by_days()) else { return false };
        self.state.read(|state| own.may_ask(question, state)).unwrap().is_none()
    }
}

fn withheld(found: &LedgerRecord) -> LedgerRecord {
    let content = Content::Withheld { record_digest: found.record_digest, terms_digest: found.record_digest };
    LedgerRecord { content, record: None, ..*found }
}

/// A gap cannot be read.
impl Leaves for Caller<'_> {
    type Error = ();

    fn stub(&self, leaf: LeafIndex) -> Result<Stub, ()> {
        self.at(leaf).map(|it| it.stub).ok_or(())
    }

    fn record(&self, leaf: LeafIndex, _: &Stub) -> Result<Option<Record>, ()> {
        self.at(leaf).map(|it| it.record.clone()).ok_or(())
    }

    fn is_issued_before(&self, _: &LicenceUsed, _: LeafIndex) -> Result<bool, ()> {
        Ok(true)
    }
}

impl Source for Caller<'_> {
    fn scan_while<'a>(
        &'a self,
        question: Question,
        visit: VisitWhile<'a>,
    ) -> BoxFuture<'a, muniment_reader::Result<Basis>> {
        self.model.questions.fetch_add(1, Ordering::Relaxed);

        let is_filtered = self.is_out_of_scope(&question);
        if is_filtered && !question.is_lookup_by(self.bureau) {
            let report = ErrorReport::new(Reason::NotPermitted, format!("out of scope: {question:?}"));
            let refusal = Refusal { call: "Query", endpoint: String::new(), report };
            return std::future::ready(Err(muniment_client::Error::Refused(refusal.into()).into())).boxed();
        }

        let current = self.model.records.iter().flatten().filter(|found| !self.is_expired(found));
        let mut matches = current.filter(|found| {
            question.matches(&found.stub, found.record.as_ref()) && (!is_filtered || self.may_read(found))
        });
        let basis = Basis {
            complete: true,
            end: Some(LeafIndex(self.model.records.len() as u64)),
            ..Basis::default()
        };
        let end = matches.find_map(|found| match visit(&self.shown(found)) {
            Ok(flow) => flow.break_value().map(Ok),
            Err(error) => Some(Err(error)),
        });
        std::future::ready(end.unwrap_or(Ok(())).map(|()| basis)).boxed()
    }

    fn confidential<'a>(
        &'a self,
        kinds: &'a [Kind],
        visit: Visit<'a>,
    ) -> BoxFuture<'a, muniment_reader::Result<()>> {
        let is_wanted =
            |stub: &Stub| stub.confidential && kinds.iter().any(|kind| kind.number() == stub.kind);
        let mut wanted = self.model.records.iter().flatten().filter(|found| is_wanted(&found.stub));

        std::future::ready(wanted.try_for_each(|found| visit(&self.shown(found)))).boxed()
    }

    /// A gap stands in for a record that no report wants.
    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, muniment_reader::Result<LedgerRecord>> {
        let found = self.at(leaf).or_else(|| self.at(LeafIndex(0))).unwrap();
        std::future::ready(Ok(self.shown(found))).boxed()
    }

    fn floor(&self) -> BoxFuture<'_, muniment_reader::Result<UnixMillis>> {
        std::future::ready(Ok(self.state.expired_before())).boxed()
    }

    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, muniment_reader::Result<Option<CheckAccessResponse>>> {
        let Some(Access::LicenceUsed(used)) = request.access else { panic!("only licences are checked") };
        let body = Body::LicenceUsed(used.clone());
        let record =
            Record { occurred_at: request.occurred_at, body: Some(body.clone()), ..Record::default() };

        if self.department.as_ref().is_some_and(|own| !own.is_named_in(&record, self.state.names())) {
            return std::future::ready(Ok(None)).boxed();
        }

        let judged = self.state.read(|state| check_access(state, &record, &body, self.bureau, self.now()));
        let verdict = judged.unwrap().unwrap().verdict;
        // The licence of a flagged use is known, and it does not matter why it is not valid.
        let status = if verdict.has(Flag::L01) { LicenceStatus::Expired } else { LicenceStatus::Valid };
        let cleared = if request.as_corrected { self.cleared(&used.licence, &record) } else { Verdict::NONE };
        let verdict = Verdict(verdict.0 & !cleared.0);

        let response = CheckAccessResponse {
            header: Some(ResponseHeader { tree_size: self.model.records.len() as u64, ..Default::default() }),
            verdict: Some(verdict.into()),
            licence_status: status.into(),
            ..Default::default()
        };
        std::future::ready(Ok((self.model.on_check)(response))).boxed()
    }

    fn told_closing(
        &self,
        closing: LeafIndex,
    ) -> BoxFuture<'_, muniment_reader::Result<Option<ToldClosing>>> {
        let told = self.state.read(|state| told_closing(self, closing, self.bureau, state)).unwrap();
        let mut told = told.unwrap_or_default();

        for leaves in told.iter_mut().flat_map(|told| [&mut told.leaves, &mut told.corrections]) {
            leaves.retain(|leaf| self.at(*leaf).is_some_and(|found| self.may_read(found)));
        }
        std::future::ready(Ok(told.filter(|told| !told.leaves.is_empty()))).boxed()
    }

    fn directory(&self) -> BoxFuture<'_, muniment_reader::Result<Directory>> {
        std::future::ready(Ok(Directory::Roster(Box::new(self.model.founding.clone().into())))).boxed()
    }

    fn caller(&self) -> Option<BureauNumber> {
        Some(self.bureau)
    }

    fn acts_for(&self) -> Option<&ActsFor> {
        self.department.as_ref().map(|own| &own.acts_for)
    }

    fn now(&self) -> UnixMillis {
        UnixMillis(self.model.now + self.model.later)
    }

    fn may_be_stale(&self) -> bool {
        self.model.may_be_stale
    }
}

impl Followed for Caller<'_> {
    fn ledger_id(&self) -> String {
        format!("model-{}", self.model.founding.rules)
    }

    /// A size, and a hash of the records before it.
    fn checkpoint(&self, end: LeafIndex) -> BoxFuture<'_, muniment_reader::Result<String>> {
        let covered = self.model.records.iter().flatten().take_while(|found| found.leaf < end);
        let digests: Vec<&[u8]> = covered.map(|found| &found.record_digest.0[..]).collect();
        std::future::ready(Ok(format!("{end} {}", Suite::Blake3.hash(&digests)))).boxed()
    }

    fn confirm<'a>(&'a self, checkpoint: &'a str) -> BoxFuture<'a, muniment_reader::Result<()>> {
        async move {
            let end = LeafIndex(checkpoint.split(' ').next().unwrap().parse().unwrap());
            if self.checkpoint(end).await? != checkpoint {
                return Err(muniment_reader::Error::Inconsistent("the ledger has forked".to_owned()));
            }
            Ok(())
        }
        .boxed()
    }

    fn leaves(&self, range: Range<LeafIndex>) -> BoxStream<'_, muniment_reader::Result<Vec<LedgerRecord>>> {
        let listed = |found: &LedgerRecord| {
            if self.model.hidden == Some(found.leaf.0) { withheld(found) } else { self.shown(found) }
        };
        let records = (range.start.0..range.end.0).filter_map(|leaf| self.at(LeafIndex(leaf)));
        Box::pin(stream::iter(records.map(move |found| Ok(vec![listed(found)]))))
    }
}
