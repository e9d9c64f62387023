//! Reads and verifies leaves, and withholds the bodies that the caller may not read.

use std::ops::Range;

use muniment_core::digest::{content_digest, record_digest};
use muniment_core::leaf::{CheckedLeaf, OpenLeaf, check_each, leaf_terms_digest};
use muniment_core::retention::is_expired;
use muniment_core::v1::record::Body as RecordBody;
use muniment_core::{
    Blind, BureauNumber, Hash, Kind, LeafIndex, LedgerId, Reason, Stub, UnixMillis, v1 as records,
};
use muniment_peer::tls::Role;
use muniment_proto::v1;
use muniment_raft::LedgerView;
use muniment_state_machine::{Leaves, may_read_among};
use muniment_storage::StorageError;
use prost::Message as _;

use super::secondary_index::{SecondaryIndex, Wanted};
use crate::refused::{ApiResult, Refused};
use crate::rights::Reader;

pub(crate) struct LeafReader<'a> {
    pub(crate) view: &'a LedgerView,
    pub(crate) index: &'a SecondaryIndex,
    pub(crate) caller: Reader,
    /// Whether records are sent decoded, too.
    pub(crate) decode: bool,
}

/// A leaf's body, verified against its stub.
struct Body {
    blind: Blind,
    bytes: Vec<u8>,
    record: Option<Box<records::Record>>,
    record_digest: Hash,
    terms_digest: Hash,
}

impl<'a> LeafReader<'a> {
    /// A reader for the node's own searches, which serve no bodies.
    pub(crate) const fn of_node(view: &'a LedgerView, index: &'a SecondaryIndex) -> Self {
        Self {
            view,
            index,
            caller: Reader { bureau: BureauNumber(0), role: Role::Node, department: None },
            decode: false,
        }
    }

    /// Returns NOT_FOUND for a leaf beyond the view.
    pub(crate) fn ensure_exists(&self, leaf: LeafIndex) -> ApiResult<()> {
        let size = self.view.size;
        if leaf.0 >= size.0 {
            return Err(Refused::not_found(format!("there is no leaf {leaf} in a ledger of {size} leaves")));
        }
        Ok(())
    }

    /// A leaf's stub, verified against the tree.
    pub(crate) fn stub(&self, leaf: LeafIndex) -> ApiResult<Stub> {
        self.ensure_exists(leaf)?;
        let bytes = self.view.files.stub(leaf)?;
        Stub::decode(&bytes).map_err(|error| unreadable(leaf, &error.to_string()))
    }

    /// The leaves of a range with their stubs, each verified against the tree.
    pub(crate) fn stubs(&self, leaves: Range<LeafIndex>) -> ApiResult<Vec<(LeafIndex, Stub)>> {
        let decode = |(leaf, bytes): (LeafIndex, [u8; Stub::LENGTH])| match Stub::decode(&bytes) {
            Ok(stub) => Ok((leaf, stub)),
            Err(error) => Err(unreadable(leaf, &error.to_string())),
        };

        let indexes = (leaves.start.0..).map(LeafIndex);
        indexes.zip(self.view.files.stubs(leaves)?).map(decode).collect()
    }

    /// The leaf, with its body if the caller may read it.
    pub(crate) fn stored(&self, leaf: LeafIndex, stub: &Stub) -> ApiResult<v1::StoredRecord> {
        self.served(leaf, stub, self.body(leaf, stub)?)
    }

    /// As [`Self::stored`] for adjacent leaves, at most `CHUNK_LEAVES`. They are read and hashed together. A deleted
    /// one comes as its stub alone.
    pub(crate) fn stored_adjacent(
        &self,
        ledger_id: &LedgerId,
        leaves: &[(LeafIndex, Stub)],
    ) -> ApiResult<impl Iterator<Item = ApiResult<v1::StoredRecord>>> {
        let first = leaves.first().map_or(LeafIndex(0), |(leaf, _)| *leaf);
        let mut contents = Vec::with_capacity(leaves.len());
        let keep =
            |body: Option<(Blind, &[u8])>| contents.push(body.map(|(blind, bytes)| (blind, bytes.to_vec())));
        self.view.files.each_record_or_deleted(first..LeafIndex(first.0 + leaves.len() as u64), keep)?;

        let stubs: Vec<_> = leaves.iter().map(|(_, stub)| stub.encode()).collect();
        let open = stubs.iter().zip(&contents).filter_map(|(stub, content)| {
            content.as_ref().map(|(blind, record)| OpenLeaf { stub, blind, record })
        });
        let checked = check_each(self.view.state.suite(), ledger_id, &Vec::from_iter(open), Box::new);
        let mut checked = checked.into_iter();

        Ok(leaves.iter().zip(contents).map(move |((leaf, stub), content)| {
            let Some((blind, bytes)) = content else {
                return Ok(v1::StoredRecord::of_stub(*leaf, stub).deleted());
            };

            let checked = checked.next().ok_or_else(|| Refused::internal("a leaf was not checked"))?;
            let checked = checked.map_err(|error| unreadable(*leaf, &error.to_string()))?;
            let CheckedLeaf { record, record_digest, terms_digest, .. } = checked;
            self.served(*leaf, stub, Body { blind, bytes, record, record_digest, terms_digest })
        }))
    }

    fn served(&self, leaf: LeafIndex, stub: &Stub, body: Body) -> ApiResult<v1::StoredRecord> {
        let stored = v1::StoredRecord::of_stub(leaf, stub);
        if !self.may_read(leaf, body.record.as_deref())? {
            return Ok(stored.withheld(&body.record_digest, &body.terms_digest));
        }
        let mut stored = stored.with_body(&body.blind, body.bytes.into());
        stored.record = body.record.filter(|_| self.decode).map(|record| *record);
        Ok(stored)
    }

    /// The leaf as a query returns it, with its body if the caller may read it.
    pub(crate) fn answer_record(&self, leaf: LeafIndex) -> ApiResult<records::AnswerRecord> {
        use records::answer_record::Content;

        let stub = self.stub(leaf)?;
        let body = self.body(leaf, &stub)?;
        let content = if self.may_read(leaf, body.record.as_deref())? {
            Content::Open(records::OpenRecord { blind: body.blind.0.to_vec(), record: body.bytes })
        } else {
            let [record_digest, terms_digest] =
                [body.record_digest, body.terms_digest].map(|digest| digest.0.to_vec());
            Content::Withheld(records::WithheldRecord { record_digest, terms_digest })
        };
        Ok(records::AnswerRecord { leaf_index: leaf.0, stub: stub.encode().to_vec(), content: Some(content) })
    }

    /// The first candidate of a search whose record `is_match` accepts. Blocks.
    pub(crate) fn first(
        &self,
        wanted: Wanted<'_>,
        is_match: impl Fn(&Stub, &records::Record) -> bool,
    ) -> ApiResult<Option<LeafIndex>> {
        let end = self.view.size.next_leaf();
        let from_ms = wanted.question.accepted.map_or(0, |period| period.from_ms);
        let mut range = self.first_accepted(LeafIndex(0)..end, UnixMillis(from_ms))?..end;

        while range.start < range.end {
            let mut candidates = self.index.candidates(&self.view.files, wanted, range.clone());

            for leaf in candidates.by_ref() {
                let stub = self.stub(leaf)?;
                if wanted.question.admits(&stub)
                    && let (_, _, Some(record)) = self.decoded(leaf, &stub)?
                    && is_match(&stub, &record)
                {
                    return Ok(Some(leaf));
                }
            }

            range.start = candidates.until();
        }
        Ok(None)
    }

    /// The first leaf of a range accepted at or after `time`, by binary search: these times never decrease.
    pub(crate) fn first_accepted(&self, leaves: Range<LeafIndex>, time: UnixMillis) -> ApiResult<LeafIndex> {
        let (mut low, mut high) = (leaves.start.0, leaves.end.0);
        while time.0 > 0 && low < high {
            let middle = low + (high - low) / 2;
            if self.stub(LeafIndex(middle))?.accepted_at < time { low = middle + 1 } else { high = middle }
        }
        Ok(LeafIndex(low))
    }

    /// Whether the caller may read a leaf's body. Leaves that the ledger writes itself have no record, and
    /// everyone may read them. Blocks.
    pub(crate) fn may_read(&self, leaf: LeafIndex, record: Option<&records::Record>) -> ApiResult<bool> {
        let Some(record) = record else { return Ok(true) };
        let kind = muniment_core::record::kind(record);
        if !kind.is_some_and(|kind| self.caller.may_read(kind, BureauNumber(record.submitter))) {
            return Ok(false);
        }

        self.view.state.read(|state| {
            let bureau_may = may_read_among(self, record, leaf, self.caller.bureau, state)?;
            match &self.caller.department {
                Some(department) if bureau_may => department.may_read(self, record, leaf, state),
                _ => Ok(bureau_may),
            }
        })?
    }

    /// As [`Self::may_read`], for a leaf that has not been read.
    pub(crate) fn may_read_leaf(&self, leaf: LeafIndex) -> ApiResult<bool> {
        self.may_read(leaf, self.decoded(leaf, &self.stub(leaf)?)?.2.as_ref())
    }

    /// A leaf's blind, bytes and record. Only the checksum of its frame is verified.
    pub(crate) fn decoded(
        &self,
        leaf: LeafIndex,
        stub: &Stub,
    ) -> ApiResult<(Blind, Vec<u8>, Option<records::Record>)> {
        let (blind, bytes) = self.view.files.record(leaf).map_err(|error| self.refusal(error))?;
        let kind = Kind::from_number(stub.kind);
        let kind = kind.ok_or_else(|| unreadable(leaf, "its kind is unknown to this build"))?;

        let record = if kind.is_submitted() {
            let decoded = records::Record::decode(bytes.as_slice());
            Some(decoded.map_err(|error| unreadable(leaf, &error.to_string()))?)
        } else {
            None
        };
        Ok((blind, bytes, record))
    }

    /// What a leaf's record says, verified against its stub. `None` if the ledger wrote it.
    pub(crate) fn verified_body(&self, leaf: LeafIndex) -> ApiResult<Option<RecordBody>> {
        Ok(self.body(leaf, &self.stub(leaf)?)?.record.and_then(|record| record.body))
    }

    /// Whether the floor covers a leaf. The node may still have its body.
    pub(crate) fn is_expired(&self, stub: &Stub) -> bool {
        is_expired(stub, self.view.state.expired_before())
    }

    /// The error for a failed read of a body.
    pub(crate) fn refusal(&self, error: StorageError) -> Refused {
        match error {
            StorageError::Pruned { leaf } => self.pruned(leaf),
            other => other.into(),
        }
    }

    /// The error for a leaf whose body this node has deleted.
    pub(crate) fn pruned(&self, leaf: LeafIndex) -> Refused {
        let floor = self.view.state.expired_before();
        let message = format!(
            "the report at leaf {leaf} is deleted: it was accepted before the ledger's floor, {floor} ms since 1970. \
             Its stub and its proofs remain. For its body, use a node or a backup that keeps expired reports"
        );
        Refused::new(Reason::Pruned, message)
    }

    /// Reads a leaf's body and verifies it against its stub, so that what is served matches the leaf hash.
    fn body(&self, leaf: LeafIndex, stub: &Stub) -> ApiResult<Body> {
        let (blind, bytes, record) = self.decoded(leaf, stub)?;
        let suite = self.view.state.suite();
        let terms_digest = leaf_terms_digest(suite, stub, &blind, record.as_ref());
        let terms_digest = terms_digest.map_err(|error| unreadable(leaf, &error.to_string()))?;
        let record_digest = record_digest(suite, &blind, &bytes);
        if content_digest(suite, &record_digest, &terms_digest) != stub.content {
            return Err(unreadable(leaf, "its record does not match its stub"));
        }
        Ok(Body { blind, bytes, record: record.map(Box::new), record_digest, terms_digest })
    }
}

impl Leaves for LeafReader<'_> {
    type Error = Refused;

    fn stub(&self, leaf: LeafIndex) -> ApiResult<Stub> {
        Self::stub(self, leaf)
    }

    fn record(&self, leaf: LeafIndex, stub: &Stub) -> ApiResult<Option<records::Record>> {
        // The floor decides, so that all nodes give the same rights however much they have deleted.
        if self.is_expired(stub) {
            return Ok(None);
        }
        Ok(self.body(leaf, stub)?.record.map(|record| *record))
    }

    fn is_issued_before(&self, used: &records::LicenceUsed, leaf: LeafIndex) -> ApiResult<bool> {
        self.index.licence_issues().issued_before(self.index, self.view, leaf, used)
    }
}

fn unreadable(leaf: LeafIndex, what: &str) -> Refused {
    tracing::error!(leaf = leaf.0, what, "cannot read a leaf");
    Refused::new(Reason::Damaged, format!("leaf {leaf}: {what}; use another member"))
}
