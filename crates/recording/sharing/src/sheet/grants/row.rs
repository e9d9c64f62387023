//! A grant as a row of cells, and back.

use std::collections::{BTreeSet, HashMap};

use muniment_core::LeafIndex;
use muniment_core::cells::{self, list, one_line};
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, AuthorisationGranted};
use muniment_reader::grant::GrantState;

use super::period;
use super::recorded::{Parties, Recorded, first_name, parties_in};
use super::terms::Terms;
use crate::RefusalKind::{Conflict, Invalid};
use crate::catalogue::{full_codes, item_codes};
use crate::grant::GrantFilter;
use crate::limits::{DATA_SETS_MAX, distinct};
use crate::names::codes;
use crate::sheet::Row;
use crate::sheet::cells::{Cells, JOINER, guarded, truth, word, yes_or_no};
use crate::sheet::stamp::{CONFIDENTIAL, STAMP, Seen, VERSION};
use crate::{Result, Sharing, typed};

/// The columns of a list of grants.
pub const COLUMNS: &[&str] = &[
    "leaf",
    "state",
    "grantor",
    "grantee",
    "data_sets",
    "from",
    "to",
    "items",
    "purposes",
    "quota",
    "processor",
    "onward",
    "basis",
    "reason",
    CONFIDENTIAL,
    VERSION,
];

/// The field of a mapping that fills each of [`COLUMNS`].
const FIELDS: [&str; COLUMNS.len() - STAMP.len()] = [
    "",
    "status",
    "grantor",
    "grantee",
    "data_sets",
    "valid.from",
    "valid.to",
    "items",
    "purposes",
    "quota_rows",
    "processor",
    "onward_allowed",
    "legal_basis",
    "reason",
];

/// What a list has in the column `grantor` for a grant that its reader may not read.
pub const WITHHELD: &str = "(withheld)";
/// Spreadsheets round a number from here on when they save it as CSV.
const ROUNDED_FROM: u64 = 100_000_000_000;

/// A grant's cells under [`COLUMNS`], up to its [stamp](crate::sheet::stamp()).
#[must_use]
pub fn listed(leaf: LeafIndex, state: GrantState, terms: &AuthorisationGranted) -> Vec<String> {
    let valid = terms.valid.unwrap_or_default();
    let quota = match terms.quota_rows {
        0 => String::new(),
        rows @ ROUNDED_FROM.. => guarded(&rows.to_string()),
        rows => rows.to_string(),
    };

    vec![
        leaf.to_string(),
        state.to_string(),
        terms.grantor.clone(),
        terms.grantee.clone(),
        terms.data_sets.join(" "),
        period::start_cell(valid.from_ms),
        period::end_cell(valid.to_ms),
        guarded(&terms.items.join(JOINER)),
        guarded(&terms.purposes.join(JOINER)),
        quota,
        terms.processor.clone(),
        yes_or_no(terms.onward_allowed),
        guarded(&terms.legal_basis),
        String::new(),
    ]
}

/// The cells of a mapping's grant. `fills` says whether the mapping has a source for a field.
pub fn mapped(
    terms: &AuthorisationGranted,
    (state, reason): (GrantState, &str),
    fills: impl Fn(&str) -> bool,
) -> Vec<Option<String>> {
    let mut cells = listed(LeafIndex(0), state, terms);
    cells[FIELDS.len() - 1] = guarded(reason);

    cells.into_iter().zip(FIELDS).map(|(cell, field)| fills(field).then_some(cell)).collect()
}

/// What a row asks for. The other states of a list only follow from the terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Open,
    Expired,
    Suspended,
    Revoked,
}

impl State {
    pub(super) const fn is_stopped(self) -> bool {
        matches!(self, Self::Suspended | Self::Revoked)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let word = word(text);

        match GrantState::ALL.into_iter().find(|state| state.name() == word) {
            Some(GrantState::Expired) => Ok(Self::Expired),
            Some(GrantState::Suspended) => Ok(Self::Suspended),
            Some(GrantState::Revoked) => Ok(Self::Revoked),
            None if !word.is_empty() => Err("give in force, suspended or revoked".to_owned()),
            _ => Ok(Self::Open),
        }
    }
}

/// What a row says about its grant.
pub(super) struct GrantRow {
    /// Its position in the sheet.
    pub(super) index: usize,
    /// Its position in [`Recorded::grants`], if the row has its number.
    pub(super) known: Option<usize>,
    pub(super) state: State,
    pub(super) seen: Seen,
    /// Who its new grant would be from.
    pub(super) actor: Actor,
    pub(super) grantor: String,
    pub(super) grantee: String,
    pub(super) parties: Parties,
    pub(super) data_sets: Vec<String>,
    pub(super) terms: Terms,
    pub(super) reason: String,
}

/// The codes that a row's data sets may have.
pub(super) fn codes_in(row: &Row) -> Vec<String> {
    let cell = Cells { columns: COLUMNS, row, listed: Vec::new() }.text("data_sets");
    let names = names_in(&cell).into_iter().take(DATA_SETS_MAX);
    names.flat_map(|name| full_codes(&name).unwrap_or_default()).collect()
}

/// A title may have spaces, and a full code may have commas.
fn names_in(cell: &str) -> Vec<String> {
    let by_both = Vec::from_iter(list(cell).flat_map(str::split_whitespace));
    let by_space = Vec::from_iter(cell.split_whitespace());
    let are_codes = |names: &Vec<&str>| names.iter().all(|name| name.contains(':'));

    let names = [by_both, by_space].into_iter().find(are_codes).unwrap_or_else(|| list(cell).collect());
    names.into_iter().map(str::to_owned).collect()
}

fn code_list(text: &str) -> Result<Vec<String>, String> {
    let typed = list(text).map(typed::one_code).collect::<Result<Vec<_>, _>>()?;
    let means_all =
        |code: &String| ["any", "all", "*", "-", "/", "全部", "不限", "无"].contains(&&*code.to_lowercase());
    if typed.is_empty() && !text.is_empty() || typed.iter().any(means_all) {
        return Err("give values, or leave it empty to allow all".to_owned());
    }
    Ok(codes(&typed))
}

pub(super) struct RowReader<'a> {
    sharing: &'a Sharing<'a>,
    recorded: &'a Recorded,
    /// The code of each data set's name that was looked up.
    codes: HashMap<String, String>,
}

impl<'a> RowReader<'a> {
    pub(super) fn new(sharing: &'a Sharing<'a>, recorded: &'a Recorded) -> Self {
        Self { sharing, recorded, codes: HashMap::new() }
    }

    /// `None` for a listed grant of another bureau or department.
    pub(super) async fn read(&mut self, index: usize, row: &Row) -> Result<Option<GrantRow>> {
        let mut cells = Cells { columns: COLUMNS, row, listed: Vec::new() };
        let state = cells.changed("state", State::parse)?.unwrap_or(State::Open);
        let reason = cells.reason();

        let leaf = cells.readable("leaf")?;
        let known = if leaf.is_empty() {
            self.respelled(row)
        } else {
            let number = cells::whole_number(&leaf).map(LeafIndex);
            match number.and_then(|leaf| self.recorded.position(leaf)) {
                None if self.is_foreign(&cells.text("grantor")) || self.is_readable(number).await? => {
                    return Ok(None);
                }
                None => {
                    let remedy =
                        format!("{} gave no such grant: leave it empty for a new one", self.sharing.caller());
                    return Err(cells.fault("leaf", &remedy));
                }
                position => position,
            }
        };

        let Some(position) = known else {
            return self.unnumbered(index, &cells, state, reason).await.map(Some);
        };
        let grant = &self.recorded.grants[position];
        let recorded = grant.terms();

        cells.listed = listed(grant.leaf(), GrantState::InForce, recorded);
        let mut terms = Terms::default();
        let mut seen = Seen::Unknown;
        if !leaf.is_empty() {
            self.ensure_same_parties(&cells, recorded)?;
        }
        // No other cell may hold back a revocation.
        if !leaf.is_empty() && state != State::Revoked {
            self.sharing.ensure_same_secrecy(&cells, &grant.dossier)?;
            seen = Seen::of(&cells)?;
            terms = self.terms(&cells, &recorded.data_sets).await?;
        }

        let was_covered = |code: &String| grant.versions.iter().any(|terms| terms.data_sets.contains(code));
        if terms.data_sets.as_ref().is_some_and(|codes| !codes.iter().any(was_covered)) {
            let remedy = format!(
                "grant {leaf} has none of these: correct the row, or empty its `leaf` for a new grant"
            );
            return Err(cells.fault("data_sets", &remedy));
        }

        Ok(Some(GrantRow {
            index,
            known,
            state,
            seen,
            actor: row.actor(),
            grantor: recorded.grantor.clone(),
            grantee: recorded.grantee.clone(),
            parties: parties_in(self.sharing, recorded),
            data_sets: recorded.data_sets.clone(),
            terms,
            reason,
        }))
    }

    async fn unnumbered(
        &mut self,
        index: usize,
        cells: &Cells<'_>,
        state: State,
        reason: String,
    ) -> Result<GrantRow> {
        let sharing = self.sharing;
        let grantee = cells.changed("grantee", typed::one_line)?.unwrap_or_default();
        let grantee = sharing.sought_party(&grantee)?;

        let terms = self.terms(cells, &[]).await?;
        let data_sets = terms.data_sets.clone().unwrap_or_default();

        let grantor = match (&*cells.readable("grantor")?, data_sets.first()) {
            ("", Some(code)) => sharing.entry(code, None).await?.current.provider,
            (typed, _) => sharing.sought_party(typed)?,
        };
        if self.is_foreign(&grantor) {
            let name = sharing.label(&grantor);
            let is_sibling = sharing.parties.owner(&grantor) == sharing.client.bureau();
            let entitled = if is_sibling { "department" } else { "bureau" };
            return Err(Conflict.because(format!(
                "only the {entitled} of {name} can give or change its grants: remove the row"
            )));
        }

        // A copied row still has the version of its model.
        let seen = if Seen::of(cells)? == Seen::Unknown { Seen::Unknown } else { Seen::Nothing };
        let parties = [&grantor, &grantee].map(|name| first_name(sharing, name));
        Ok(GrantRow {
            index,
            known: None,
            state,
            seen,
            actor: cells.row.actor(),
            grantor,
            grantee,
            parties,
            data_sets,
            terms,
            reason,
        })
    }

    fn is_foreign(&self, grantor: &str) -> bool {
        let owner = self.sharing.parties.owner(grantor);
        grantor == WITHHELD || owner.is_some() && !self.sharing.owns_name(grantor)
    }

    /// Another bureau can give a grant in a name that has no owner.
    async fn is_readable(&self, leaf: Option<LeafIndex>) -> Result<bool> {
        Ok(leaf.is_some()
            && !self.sharing.grants(GrantFilter { leaf, ..GrantFilter::default() }).await?.is_empty())
    }

    /// The grant that an earlier import made of a row, with other spellings of its parties or its data sets.
    fn respelled(&self, row: &Row) -> Option<usize> {
        let Some(Body::AuthorisationGranted(own)) = &row.mapped.as_ref()?.body else { return None };
        let key = |terms: &AuthorisationGranted| (parties_in(self.sharing, terms), terms.data_sets.clone());

        row.formers.iter().find_map(|former| {
            let Body::AuthorisationGranted(former) = former else { return None };
            let (parties, data_sets) = Some(key(former)).filter(|former| *former != key(own))?;

            let mut related = self.recorded.sharing_data(&parties, &data_sets).into_iter();
            related.find(|position| self.recorded.grants[*position].versions.contains(former))
        })
    }

    /// Sorting only some of a sheet's columns would give each number another row.
    fn ensure_same_parties(&self, cells: &Cells<'_>, recorded: &AuthorisationGranted) -> Result<()> {
        for (column, name) in [("grantor", &recorded.grantor), ("grantee", &recorded.grantee)] {
            let typed = cells.changed(column, |text| Ok(text.to_owned()))?.filter(|typed| !typed.is_empty());
            let typed = typed.map(|typed| self.sharing.sought_party(&typed)).transpose()?;

            if typed.is_some_and(|typed| !self.sharing.is_same_party(&typed, name)) {
                return Err(Invalid.because(format!(
                    "the {column} of grant {} is {}, which cannot be changed: correct the row, or empty its `leaf` \
                     for a new grant",
                    cells.text("leaf"),
                    self.sharing.label(name)
                )));
            }
        }
        Ok(())
    }

    /// Names are only looked up here. Whether they may be granted is checked if the row has to be written.
    async fn terms(&mut self, cells: &Cells<'_>, recorded_data_sets: &[String]) -> Result<Terms> {
        let names = cells.changed("data_sets", |text| typed::one_line(text).map(|_| names_in(text)))?;
        let data_sets = match names {
            Some(names) => Some(self.data_sets(&names).await?),
            None => None,
        };

        let mut items = cells.changed("items", code_list)?;
        if let Some(typed) = items.as_mut().filter(|typed| !typed.is_empty()) {
            let entries = self.sharing.entries_of(data_sets.as_deref().unwrap_or(recorded_data_sets)).await?;
            let code =
                |name: &String| item_codes(std::slice::from_ref(name), &entries, REPEATED_MAX).ok()?.pop();
            *typed =
                codes(&Vec::from_iter(typed.iter().map(|name| code(name).unwrap_or_else(|| name.clone()))));
        }

        let processor = match cells.changed("processor", |text| Ok(text.to_owned()))? {
            Some(name) if !name.is_empty() => Some(self.sharing.sought_party(&name)?),
            none => none,
        };
        let start = |text: &str| (!text.is_empty()).then(|| period::start(text)).transpose();
        let quota = |text: &str| if text.is_empty() { Ok(0) } else { typed::quota(text) };

        Ok(Terms {
            data_sets,
            items,
            purposes: cells.changed("purposes", code_list)?,
            processor,
            basis: cells.changed("basis", |text| Ok(one_line(text)))?,
            from_ms: cells.changed("from", start)?.flatten(),
            to_ms: cells.changed("to", period::end)?,
            quota_rows: cells.changed("quota", quota)?,
            onward_allowed: cells.changed("onward", truth)?,
        })
    }

    async fn data_sets(&mut self, names: &[String]) -> Result<Vec<String>> {
        let mut found = BTreeSet::new();

        for name in distinct("data set", names, DATA_SETS_MAX)? {
            if !self.codes.contains_key(name) {
                let code = self.sharing.own_entry(name).await?.current.data_set;
                self.codes.insert(name.clone(), code);
            }
            found.insert(self.codes[name].clone());
        }
        Ok(Vec::from_iter(found))
    }
}
