//! Corrections of a bureau's own records.

mod citation;
mod effect;
mod span;
mod value;

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Corrected, Leaf, Record, Time, Word};
use muniment_core::{Kind, LeafIndex, Nature, UnixMillis, record, spelling};
use muniment_proto::record_filter::RecordName;
use muniment_reader::corrections::CorrectableField;
use muniment_reader::{Corrections, Ledger, Proof};

pub use self::span::span_in_words;
use crate::RefusalKind::{Conflict, Invalid};
use crate::names::hint;
use crate::{Draft, Error, Result, Sharing};

/// Reads a day or a time in the user's zone. The error says what was expected.
pub type ReadTime = fn(&str) -> Result<UnixMillis, String>;

/// What a user wants to correct, as typed.
#[derive(Clone, Debug)]
pub struct Request {
    /// The wrong record.
    pub leaf: LeafIndex,
    /// The field, such as `rows` or `data-set`.
    pub field: String,
    /// Its right value, or all values of a list. An empty text removes the value.
    pub values: Vec<String>,
    /// Why it was wrong.
    pub reason: String,
    /// Reads an instant or a start.
    pub read_start: ReadTime,
    /// Reads an end or a deadline, which includes its last day.
    pub read_end: ReadTime,
    /// Reads the time of an event, as precisely as it is typed.
    pub read_span: fn(&str) -> Result<Time, String>,
    /// Whether the typed time of an event is only the start of a span that is as long as before.
    pub keeps_length: bool,
}

/// A correction that readers will apply.
#[derive(Clone, Debug)]
pub struct Correction {
    /// Its record.
    pub draft: Draft,
    /// The corrected record. For a retry, this is the first report.
    pub original: LedgerRecord,
    /// The field's path.
    pub field: String,
    /// The value after all earlier corrections, for people.
    pub old_value: String,
    /// The right value, for people.
    pub new_value: String,
}

impl Sharing<'_> {
    /// Drafts the correction of one field.
    ///
    /// # Errors
    /// If the record is another bureau's, a field or name is unknown, the value does not fit, or nothing changes.
    pub async fn correct(&self, request: &Request) -> Result<Correction> {
        let named = self.record_at(request.leaf).await?;
        let kind = self.correctable_kind(&named)?;

        let ledger = Ledger { client: self.client, freshness: self.freshness, proof: Proof::List };
        let (original, earlier) = Box::pin(Corrections::of_own(&ledger, &named)).await?;
        let leaf = original.leaf;
        let current = earlier
            .current(&original)
            .ok_or_else(|| Error::Unreadable(format!("leaf {leaf} is withheld")))?;

        let field = find_field(&current, kind, &request.field)?;
        let old_values = field.values_in(&current);
        let value = Box::pin(self.right_value(request, &field, &current)).await?;
        let right = corrected(&current, &field, &value)?;
        let new_values = field.values_in(&right);
        let remaining = self.remaining_steps(leaf, &field.path, &right).await;

        let old_value = self.value_in_words(&field, &current);
        if new_values == old_values {
            let unchanged = format!("nothing changes: {} of leaf {leaf} is already {old_value}", field.path);
            let lines = [vec![with_caveat(unchanged, kind)], remaining].concat();
            return Err(Conflict.because(lines.join("\n  ")));
        }

        let replaced = match earlier.latest(&original, &field) {
            Some(leaf) => Some(self.record_at(leaf).await?),
            None => None,
        };
        let body = Body::Corrected(Corrected {
            target: Some(Leaf { index: leaf.0 }),
            field: field.path.clone(),
            value: new_values.join(" "),
            reason: spelling::text(&request.reason).into_owned(),
        });
        let mut draft = self.draft(body).following(self, replaced.iter().chain([&named, &original]));
        draft.record.actor = Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() });

        if named.leaf != leaf {
            draft
                .warnings
                .push(format!("leaf {} only repeats leaf {leaf}, so this corrects that one", named.leaf));
        }
        draft.warnings.extend(effect::caveat(kind).map(str::to_owned));
        draft.warnings.extend(remaining);

        let new_value = self.value_in_words(&field, &right);
        Ok(Correction { draft, original, field: field.path, old_value, new_value })
    }

    async fn record_at(&self, leaf: LeafIndex) -> Result<LedgerRecord> {
        Ok(Box::pin(self.client.get(RecordName::Leaf(leaf), self.freshness)).await?)
    }

    /// A record's kind, if the caller can correct it.
    fn correctable_kind(&self, found: &LedgerRecord) -> Result<Kind> {
        let leaf = found.leaf;
        let kind = Kind::from_number(found.stub.kind)
            .ok_or_else(|| Error::Unreadable("the record's kind is unknown: upgrade muniment".to_owned()))?;

        if matches!(kind.row().nature, Nature::Governance | Nature::Ledger) {
            return Err(Invalid.because(format!(
                "leaf {leaf} is about the ledger itself, which ignores corrections: see `muniment proposal --help`"
            )));
        }
        self.ensure_is(Some(found.stub.submitter), &format!("correct leaf {leaf}, which it submitted"))?;
        if found.is_withheld() {
            self.ensure_whole_bureau(&format!("correct leaf {leaf}, which is withheld from you"))?;
        }

        match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::Corrected(Corrected { target: Some(target), .. })) => Err(Invalid
                .because(format!("leaf {leaf} is itself a correction: correct leaf {} again", target.index))),
            _ => Ok(kind),
        }
    }
}

/// Finds a field by its path. That may have hyphens, start with the kind, and lack the unit `_ms`.
fn find_field(record: &Record, kind: Kind, typed: &str) -> Result<CorrectableField> {
    let kind_name = kind.row().name;
    let folded = spelling::text(typed).to_lowercase().replace('-', "_");
    let wanted = folded.trim_start_matches(&format!("{kind_name}.")).trim_end_matches("_ms");

    let fields = CorrectableField::all_of(record);
    let paths: Vec<&str> = fields.iter().map(|field| field.path.trim_end_matches("_ms")).collect();
    if let Some(position) = paths.iter().position(|path| *path == wanted) {
        return Ok(fields[position].clone());
    }

    let words = paths.iter().map(|path| Word { code: (*path).to_owned(), label: String::new() });
    let hint = hint(wanted, words, &format!("give one of {}", paths.join(", ")));
    let unknown = format!("{kind_name} has no field {typed:?} that can be corrected: {hint}");
    Err(Invalid.because(with_caveat(unknown, kind)))
}

/// The record as readers will see it. It must be one that could have been submitted.
fn corrected(current: &Record, field: &CorrectableField, value: &str) -> Result<Record> {
    let corrected = field.corrected(current, value).ok_or_else(|| value::misfit(field, value))?;

    // An earlier correction may have left a fault in another field.
    let fault_of = |record: &Record| record::check(record, None).err().map(|error| error.to_string());
    match fault_of(&corrected) {
        Some(fault) if Some(&fault) != fault_of(current).as_ref() => {
            Err(Invalid.because(format!("the corrected record would be invalid: {fault}")))
        }
        _ => Ok(corrected),
    }
}

/// Adds to a refusal which command the user may have wanted instead.
fn with_caveat(message: String, kind: Kind) -> String {
    match effect::caveat(kind) {
        Some(caveat) => format!("{message} ({caveat})"),
        None => message,
    }
}
