//! The tables `records` and `corrected`.

use anyhow::Context as _;
use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::{LeafIndex, RulesVersion, Stub};
use muniment_reader::DAY_MS;
use muniment_reader::words::{flags, kind_name};
use prost::Message as _;

use super::body::Layout;
use crate::Fault;
use crate::columnar::{Cell, Column, Row, Type};
use crate::extract::{CurrentRecord, Extract};
use crate::sensitive::{Included, Sensitive};

pub(crate) const COLUMNS: [Column; 30] = [
    ("leaf", Type::Integer),
    ("stub", Type::Bytes),
    ("kind", Type::Text),
    ("submitter", Type::Integer),
    ("accepted_at", Type::Time),
    ("occurred_at", Type::Time),
    ("flags", Type::Texts),
    ("historic", Type::Boolean),
    ("confidential", Type::Boolean),
    ("withheld", Type::Boolean),
    ("occurred_until", Type::Time),
    ("side", Type::Text),
    ("exchange", Type::Text),
    ("provider", Type::Text),
    ("consumer", Type::Text),
    ("provider_bureau", Type::Integer),
    ("consumer_bureau", Type::Integer),
    ("data_set", Type::Text),
    ("licence", Type::Text),
    ("authorisation", Type::Count),
    ("purpose", Type::Text),
    ("outcome", Type::Text),
    ("items", Type::Texts),
    ("row_count", Type::Count),
    ("request_bytes", Type::Count),
    ("response_bytes", Type::Count),
    ("delivered_bytes", Type::Count),
    ("actor_system", Type::Text),
    ("actor_tag", Type::Text),
    ("other_json", Type::Text),
];

/// Positions in [`COLUMNS`]. Those after `WITHHELD` come from the body.
pub(crate) const STUB: usize = 1;
pub(crate) const OCCURRED_AT: usize = 5;
pub(crate) const CONFIDENTIAL: usize = 8;
pub(crate) const WITHHELD: usize = 9;
const PARTIES: [usize; 2] = [13, 14];
pub(crate) const OWNERS: [usize; 2] = [15, 16];

pub(crate) fn corrected_columns() -> Vec<Column> {
    let further =
        [("accepted_day", Type::Day), ("corrected_by", Type::Integer), ("tree_size", Type::Integer)];
    [&COLUMNS[..], &further].concat()
}

/// The leaf of a row of either table.
pub(crate) fn leaf_of(row: &[Cell<'_>]) -> anyhow::Result<u64> {
    let Some(Cell::Number(leaf)) = row.first() else { anyhow::bail!("a row has no leaf") };
    Ok(*leaf)
}

/// The stub of a row of either table.
pub(crate) fn stub_of(row: &[Cell<'_>]) -> anyhow::Result<Stub> {
    let Cell::Bytes(bytes) = &row[STUB] else { anyhow::bail!("a row has no stub") };
    let bytes: [u8; Stub::LENGTH] = bytes.as_ref().try_into()?;
    Ok(Stub::decode(&bytes)?)
}

/// A row without a body.
pub(crate) fn stub_row(leaf: LeafIndex, stub: &Stub, is_withheld: bool) -> anyhow::Result<Row<'static>> {
    // Files are never rewritten, so they must not have a guess at a kind or a flag.
    if stub.rules > RulesVersion::NEWEST {
        return Err(
            Fault::Undecidable(format!("leaf {leaf} needs a newer release of muniment-export")).into()
        );
    }

    let mut row = Vec::with_capacity(COLUMNS.len());
    row.extend([
        Cell::Number(leaf.0),
        Cell::owned(stub.encode()),
        Cell::text(kind_name(stub.kind)),
        Cell::Number(stub.submitter.0.into()),
        Cell::Number(stub.accepted_at.0),
        Cell::Number(stub.occurred_at.0),
        Cell::List(if stub.verdict.0 == 0 { Vec::new() } else { flag_cells(stub) }),
        Cell::Boolean(stub.historic),
        Cell::Boolean(stub.confidential),
        Cell::Boolean(is_withheld),
    ]);
    row.resize_with(COLUMNS.len(), || Cell::Null);
    Ok(row)
}

fn flag_cells(stub: &Stub) -> Vec<Cell<'static>> {
    flags(stub.verdict).into_iter().map(Cell::owned).collect()
}

/// Makes the rows of one export.
pub(crate) struct Rows {
    layout: Layout,
    pub(crate) has_confidential: bool,
}

impl Rows {
    pub(crate) fn new(included: &Included) -> anyhow::Result<Self> {
        Ok(Self {
            layout: Layout::new(included)?,
            has_confidential: included.contains(&Sensitive::Confidential),
        })
    }

    pub(crate) const fn exports_body(&self, found: &LedgerRecord) -> bool {
        found.record.is_some() && (self.has_confidential || !found.stub.confidential)
    }

    pub(crate) fn stated<'a>(
        &'a self,
        found: &'a LedgerRecord,
        extract: &Extract<'_>,
    ) -> anyhow::Result<Row<'a>> {
        let mut row = stub_row(found.leaf, &found.stub, found.is_withheld())?;

        if let Content::Open { record, .. } = &found.content
            && self.exports_body(found)
        {
            self.layout.fill(record, &mut row).with_context(|| format!("read leaf {}", found.leaf))?;
            add_owners(&mut row, found.leaf, extract)?;
        }
        Ok(row)
    }

    /// A row of `corrected`, without its tree size. `None` if the body is not exported.
    pub(crate) fn current(
        &self,
        record: &CurrentRecord<'_>,
        extract: &Extract<'_>,
    ) -> anyhow::Result<Option<Row<'static>>> {
        let CurrentRecord { stated, current, corrected_by } = record;
        if !self.exports_body(stated) {
            return Ok(None);
        }

        let bytes = current.encode_to_vec();
        let mut row = stub_row(stated.leaf, &stated.stub, false)?;
        self.layout.fill(&bytes, &mut row).with_context(|| format!("correct leaf {}", stated.leaf))?;
        add_owners(&mut row, stated.leaf, extract)?;

        row[OCCURRED_AT] = Cell::Number(current.occurred_at.unwrap_or_default().from_ms);
        row.push(Cell::Number(stated.stub.accepted_at.0 / DAY_MS));
        row.push(Cell::Number(corrected_by.0));
        Ok(Some(row.into_iter().map(Cell::into_owned).collect()))
    }
}

fn add_owners(row: &mut [Cell<'_>], leaf: LeafIndex, extract: &Extract<'_>) -> anyhow::Result<()> {
    for (party, owner) in PARTIES.into_iter().zip(OWNERS) {
        if let Cell::Bytes(name) = &row[party]
            && let Some(bureau) = extract.owner_at(str::from_utf8(name)?, leaf)
        {
            row[owner] = Cell::Number(bureau.0.into());
        }
    }
    Ok(())
}
