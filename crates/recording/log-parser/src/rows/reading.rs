//! The records of one row: those to write, and those that an earlier import may have made of it.
//!
//! A row is recognised by its record. That depends on the mapping's sources, on the [`Spelling`] and on the
//! rules version, so the row is also read with each earlier combination of them.

use muniment_core::retention::can_expire;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{RulesVersion, record};

use super::{Former, Row, Rows};
use crate::error::{RowError, RowFault};
use crate::event;
use crate::fields::Fields;
use crate::mapping::{Fault, Format, Mapping, Notes};
use crate::spelling::Spelling;
use crate::target::Status;

/// A row's record, with details of how it was made.
pub(super) struct Reading {
    pub(super) record: Record,
    end: Option<Box<Record>>,
    pub(super) refused_id: Option<Vec<u8>>,
    pub(super) formers: Vec<Former>,
    /// Values that were replaced because the ledger refuses them.
    pub(super) replaced_values: u64,
    /// Whether its exchange ID or licence is a serial number that earlier rules mistake for a resident number.
    pub(super) has_serial_id: bool,
    pub(super) notes: Notes,
    /// Why no citation was found, if the mapping requires one.
    uncited: Option<Fault>,
    /// Why its persons cannot be tagged, or would not stay hidden behind their tags.
    pub(super) untagged: Option<Fault>,
}

impl Reading {
    /// Whether the authorisation to cite is unknown. That matters only if the ledger does not have the row.
    const fn is_undecided(&self) -> bool {
        matches!(
            self.uncited,
            Some((_, RowFault::ChangedHands { .. } | RowFault::TooManyGrants | RowFault::NoOwner { .. }))
        )
    }

    fn add_former(&mut self, Self { record, refused_id, formers, .. }: Self, is_variant: bool) {
        for former in std::iter::once(Former { record, refused_id, is_variant }).chain(formers) {
            let is_own = former.record == self.record && former.refused_id == self.refused_id;
            if !is_own && !self.formers.contains(&former) {
                self.formers.push(former);
            }
        }
    }
}

/// Whether a mapping may have made other records of a row than `current` under earlier rules and spellings.
fn may_have_differed(mapping: &Mapping, fields: &Fields, current: &[Reading]) -> bool {
    let differs = |reading: &Reading| reading.has_serial_id || reading.notes.is_respelled;
    fields.is_respelled || !mapping.compares_plain_texts || current.iter().any(differs)
}

/// Whether a row gives one record, the same under all rules and spellings, with no value replaced.
fn reads_alike(mapping: &Mapping, fields: &Fields, current: &[Reading]) -> bool {
    matches!(current, [Reading { replaced_values: 0, .. }]) && !may_have_differed(mapping, fields, current)
}

fn with_purpose(record: &Record, purpose: String) -> Record {
    let mut record = record.clone();
    if let Some(Body::AccessExecuted(access)) = &mut record.body {
        access.purpose = purpose;
    }
    record
}

impl Rows {
    /// For a registry's current row, however bad, a record with its issuer, number, type and start. Those that are
    /// unreadable are empty. `None` if the row cannot be split into fields.
    #[must_use]
    pub fn licence_outline(&self) -> Option<Record> {
        self.mapping.licence_outline(&self.fields_in(Spelling::Current).ok()?, &self.import)
    }

    /// If a registry's current row suspends or revokes a licence: the [outline](Self::licence_outline) of its issue,
    /// unless it is from a separate list of ends, and what is readable of that end. This also reads a row that has too many or too few cells.
    #[must_use]
    pub fn ended_licence_outline(&self) -> Option<(Option<Record>, Record)> {
        let outline = |fields: Fields| self.mapping.ended_licence_outline(&fields, &self.import);

        match self.fields() {
            Ok(fields) => outline(fields),
            Err(_) => self.alignments().find_map(outline),
        }
    }

    /// Builds the `Row` for one record of the current row.
    pub(super) fn row(&self, reading: Reading, number: u64, is_unfinished: bool) -> Row {
        let Reading { record, end, refused_id, formers, uncited, untagged, notes, .. } = reading;
        let at = self.texts.at;

        let may_be_expired = |report: &Record| {
            event::may_be_expired(report.occurred_at.unwrap_or_default().from_ms, self.import.floor)
                && record::kind(report).is_some_and(can_expire)
        };
        let is_before_floor =
            may_be_expired(&record) || formers.iter().any(|former| may_be_expired(&former.record));

        let unwritable = is_before_floor
            .then_some((None, RowFault::BeforeFloor))
            .or(uncited)
            .or(untagged)
            .map(|(field, fault)| Box::new(RowError { file: self.file.clone(), at, field, fault }));
        Row {
            number,
            at,
            is_unfinished,
            record,
            end,
            holders: notes.holders,
            status: notes.status.and_then(Status::of),
            reason: notes.reason,
            earlier_tags: notes.earlier_tags,
            refused_id,
            formers,
            unwritable,
            allowances: notes.allowances,
            checked: notes.checked,
            logged_at: notes.logged_at,
        }
    }

    /// Returns the current row's records: one, or one for each item if the mapping has `each`.
    pub(super) fn readings(&self, fields: &Fields, is_garbled: bool) -> Result<Vec<Reading>, Fault> {
        let mut readings = self.items(&self.mapping, fields, self.import.rules, is_garbled)?;
        let mut is_plain = reads_alike(&self.mapping, fields, &readings);

        let is_needed = self.has_formers || self.mapping.needs_grants();
        let earlier = is_needed.then(|| self.earlier(&self.mapping, fields, &readings, is_garbled));
        for earlier in earlier.unwrap_or_default() {
            for (reading, mut earlier) in readings.iter_mut().zip(earlier) {
                // An authorisation imported by an earlier release covers only that release's spelling.
                let may_be_covered =
                    earlier.notes.is_covered || earlier.is_undecided() && !reading.is_undecided();
                if may_be_covered && !reading.notes.is_covered {
                    std::mem::swap(reading, &mut earlier);
                }
                reading.add_former(earlier, false);
            }
        }

        let newer = std::iter::once(&*self.mapping).chain(&self.mapping.former_versions);
        for (mapping, newer) in self.mapping.former_versions.iter().zip(newer).filter(|_| self.has_formers) {
            if is_plain && mapping.compares_plain_texts && mapping.agrees_with(newer, fields, &self.import) {
                continue;
            }
            let current = self.items(mapping, fields, self.import.rules, is_garbled).unwrap_or_default();
            is_plain = reads_alike(mapping, fields, &current);
            let earlier = self.earlier(mapping, fields, &current, is_garbled);
            for formers in std::iter::once(current).chain(earlier) {
                readings
                    .iter_mut()
                    .zip(formers)
                    .for_each(|(reading, former)| reading.add_former(former, false));
            }
        }

        let all = std::iter::once(&*self.mapping).chain(&self.mapping.former_versions);
        for mapping in all.filter(|mapping| self.has_formers && mapping.compares_decimal(fields)) {
            let mut as_texts = fields.clone();
            as_texts.compares_numbers = false;
            let formers = self.items(mapping, &as_texts, self.import.rules, is_garbled).unwrap_or_default();
            readings.iter_mut().zip(formers).for_each(|(reading, former)| reading.add_former(former, true));
        }

        for reading in &mut readings {
            match self.mapping.tag(fields, &self.import, &mut reading.record, &mut reading.notes) {
                Ok(has_omitted) => reading.replaced_values += u64::from(has_omitted),
                Err(fault) => reading.untagged = Some(self.mapping.without_fallback(fault)),
            }
        }

        let mut decided = readings.iter_mut().filter(|reading| !reading.is_undecided());
        decided.find_map(|reading| reading.uncited.take()).map_or(Ok(readings), Err)
    }

    /// What a mapping made of the row under earlier rules and spellings, newest first. Empty if those records
    /// cannot differ from `current`, as for most rows.
    fn earlier(
        &self,
        mapping: &Mapping,
        fields: &Fields,
        current: &[Reading],
        is_garbled: bool,
    ) -> Vec<Vec<Reading>> {
        if !may_have_differed(mapping, fields, current) {
            return Vec::new();
        }

        let has_serial_id = current.iter().any(|reading| reading.has_serial_id);
        let spellings = [
            has_serial_id.then_some(Spelling::Current),
            matches!(mapping.format, Format::Csv).then_some(Spelling::Trimmed),
            Some(Spelling::Verbatim),
        ];

        let read = |spelling| {
            let fields = self.fields_in(spelling).ok()?;
            self.items(mapping, &fields, RulesVersion::MEMBERSHIP, is_garbled).ok()
        };
        spellings.into_iter().flatten().filter_map(read).collect()
    }

    fn items(
        &self,
        mapping: &Mapping,
        fields: &Fields,
        rules: RulesVersion,
        is_garbled: bool,
    ) -> Result<Vec<Reading>, Fault> {
        match &mapping.each {
            _ if !mapping.selects(fields) => Ok(Vec::new()),
            None => Ok(vec![self.reading(mapping, fields, rules, is_garbled)?]),
            Some(list) => {
                let items = fields.each(list).map_err(|fault| (Some(list.clone()), fault))?;
                items.map(|item| self.reading(mapping, &item, rules, is_garbled)).collect()
            }
        }
    }

    fn reading(
        &self,
        mapping: &Mapping,
        fields: &Fields,
        rules: RulesVersion,
        is_garbled: bool,
    ) -> Result<Reading, Fault> {
        let mut refused = Vec::new();
        let mut formers = Vec::new();
        let mut has_serial_id = false;

        loop {
            let (mut record, mut notes) = mapping.record(fields, &self.import, &mut refused, is_garbled)?;
            record.ledger_id = self.import.ledger_id.0.to_vec();
            record.submitter = self.import.submitter.0;
            mapping.drop_bad_reason(fields, &mut record, &mut notes);
            let end = mapping.licence_end(fields, &self.import, &record, &mut notes)?;
            event::mark_missing_id(&mut record);

            let checked = record::check(&record, None).and_then(|()| {
                record::check_rules(&record, RulesVersion::MEMBERSHIP).or_else(|_| {
                    has_serial_id = true;
                    record::check_rules(&record, rules)
                })
            });

            let has_substitute =
                |field: &str| mapping.has_substitute(field, &refused, &record, (fields, &self.import));
            let Err(error) = checked else {
                let id = mapping.refused_id(&refused, (fields, &self.import), self.raw());
                let refused_id = id.or_else(|| event::imitated_id(&record).map(String::into_bytes));
                let variant = |record| Former { record, refused_id: refused_id.clone(), is_variant: true };
                formers.extend(
                    notes.other_purpose.take().map(|purpose| variant(with_purpose(&record, purpose))),
                );

                let repeats = mapping.repeats_person(fields, &record);
                if let Some(field) = repeats.filter(|field| has_substitute(field)) {
                    // An import from before the mapping had tags recorded this field unchanged.
                    formers.push(Former { record, refused_id, is_variant: false });
                    refused.push(field.to_owned());
                    continue;
                }

                let uncited = mapping.cite(fields, &self.import, &mut record, &mut notes).err();
                let replaced_values = mapping.count_replaced(&refused);
                // Earlier rules accept a disability card's number, so the ledger may have the row.
                let exposed = record::check_rules(&record, RulesVersion::NEWEST)
                    .and_then(|()| record::check_licence(&record, |_, _| false))
                    .err();
                return Ok(Reading {
                    record,
                    end,
                    refused_id,
                    formers,
                    replaced_values,
                    has_serial_id,
                    notes,
                    uncited,
                    untagged: exposed.map(|error| mapping.refusal(error)),
                });
            };

            if !has_substitute(&error.field) {
                // For a serial number, the ledger's own message names the upgrade that it needs.
                return Err(if has_serial_id {
                    (Some(error.field), RowFault::Refused(error.detail))
                } else {
                    mapping.refusal(error)
                });
            }
            refused.push(error.field);
        }
    }
}
