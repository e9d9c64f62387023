//! A catalogue entry as a row of cells, and back.

use muniment_core::cells::{LINE_BREAK, list, one_line};
use muniment_core::v1::{CataloguePublished, Item, ShareClass, SharingMode};

use crate::catalogue::{Description, Entry, EntryState, mode_name, share_class_name};
use crate::sheet::Row;
use crate::sheet::cells::{Cells, JOINER, guarded, truth, word, yes_or_no};
use crate::sheet::stamp::{CONFIDENTIAL, STAMP, VERSION};
use crate::{Result, Sharing, typed};

/// The columns of a list of entries.
pub const COLUMNS: &[&str] = &[
    "data_set",
    "provider",
    "state",
    "sharing",
    "title",
    "condition",
    "items",
    "modes",
    "personal_data",
    "reason",
    CONFIDENTIAL,
    VERSION,
];

/// The field of a mapping that fills each of [`COLUMNS`].
const FIELDS: [&str; COLUMNS.len() - STAMP.len()] =
    ["data_set", "provider", "", "share_class", "title", "condition", "items", "", "personal_data", ""];

const MODES: [SharingMode; 4] =
    [SharingMode::Interface, SharingMode::File, SharingMode::Database, SharingMode::Verification];

/// An entry's cells under [`COLUMNS`], up to its [stamp](crate::sheet::stamp()).
#[must_use]
pub fn listed(sharing: &Sharing<'_>, entry: &CataloguePublished, state: EntryState) -> Vec<String> {
    let item = |Item { code, name, .. }: &Item| {
        if name.is_empty() { code.clone() } else { format!("{code}={name}") }
    };

    vec![
        entry.data_set.clone(),
        sharing.label(&entry.provider),
        state.name().to_owned(),
        share_class_name(entry.share_class()).to_owned(),
        guarded(&entry.title),
        guarded(&entry.condition),
        guarded(&Vec::from_iter(entry.items.iter().map(item)).join(JOINER)),
        Vec::from_iter(entry.modes().map(mode_name)).join(JOINER),
        yes_or_no(entry.personal_data),
        String::new(),
    ]
}

/// The cells of a mapping's entry. `fills` says whether the mapping has a source for a field.
pub fn mapped(
    sharing: &Sharing<'_>,
    entry: &CataloguePublished,
    fills: impl Fn(&str) -> bool,
) -> Vec<Option<String>> {
    let cells = listed(sharing, entry, EntryState::Shared).into_iter().zip(FIELDS);
    cells.map(|(cell, field)| fills(field).then_some(cell)).collect()
}

/// What a row says about its entry.
#[derive(Clone)]
pub(super) struct EntryRow {
    pub(super) entry: CataloguePublished,
    pub(super) is_withdrawn: bool,
    pub(super) reason: String,
}

impl EntryRow {
    pub(super) fn read(sharing: &Sharing<'_>, row: &Row, code: &str, known: Option<&Entry>) -> Result<Self> {
        let mut cells = Cells { columns: COLUMNS, row, listed: Vec::new() };
        let is_withdrawn = cells.changed("state", is_withdrawn)?.unwrap_or_default();
        let reason = cells.reason();

        cells
            .listed
            .extend(known.into_iter().flat_map(|known| listed(sharing, &known.current, known.state())));
        let mut entry = known.map_or_else(|| blank(code), |known| known.current.clone());

        // A label has the party's title after its code.
        let provider =
            cells.changed("provider", |text| Ok(text.split(" (").next().unwrap_or(text).to_owned()))?;
        let provider = match provider.filter(|name| !name.is_empty()) {
            Some(name) => sharing.sought_party(&name)?,
            None if entry.provider.is_empty() || cells.text("provider").is_empty() => {
                own_provider(sharing, known)?
            }
            None => entry.provider.clone(),
        };
        if !sharing.is_same_party(&provider, &entry.provider) {
            entry.provider = provider;
        }

        // No other cell may hold back a withdrawal.
        if !is_withdrawn {
            entry = described(entry, &cells)?;
        }
        Ok(Self { entry, is_withdrawn, reason })
    }
}

/// The provider of a row that names none.
fn own_provider(sharing: &Sharing<'_>, known: Option<&Entry>) -> Result<String> {
    match known.filter(|known| sharing.is_own_entry(known)) {
        Some(known) => Ok(known.current.provider.clone()),
        None => sharing.own_party(None),
    }
}

fn blank(code: &str) -> CataloguePublished {
    let share_class = ShareClass::Conditional.into();
    CataloguePublished { data_set: code.to_owned(), share_class, version: 1, ..Default::default() }
}

fn described(mut entry: CataloguePublished, cells: &Cells<'_>) -> Result<CataloguePublished> {
    let items = cells.changed("items", items)?;
    let modes = cells.changed("modes", modes)?;

    // A mapping may read a row for each item, and a missing row ends nothing.
    if let Some(items) = items.as_ref().filter(|_| cells.row.mapped.is_none()) {
        entry.items.retain(|known| items.iter().any(|item| item.code == known.code));
    }
    if modes.is_some() {
        entry.modes.clear();
    }

    let description = Description {
        title: cells.changed("title", typed::one_line)?,
        share_class: cells.changed("sharing", share_class)?,
        condition: cells.changed("condition", |text| Ok(one_line(text)))?,
        modes: modes.unwrap_or_default(),
        personal_data: cells.changed("personal_data", truth)?,
        items: items.unwrap_or_default(),
    };
    Ok(description.applied_to(entry))
}

fn is_withdrawn(text: &str) -> Result<bool, String> {
    match &*word(text) {
        "" | "published" => Ok(false),
        "withdrawn" => Ok(true),
        _ => Err("give published or withdrawn".to_owned()),
    }
}

fn share_class(text: &str) -> Result<ShareClass, String> {
    match &*word(text) {
        "unconditional" | "无条件共享" => Ok(ShareClass::Unconditional),
        "" | "conditional" | "有条件共享" => Ok(ShareClass::Conditional),
        "not shared" | "不予共享" => Ok(ShareClass::NotShared),
        _ => Err("give unconditional, conditional or not shared".to_owned()),
    }
}

fn modes(text: &str) -> Result<Vec<SharingMode>, String> {
    let mode = |name: &str| MODES.into_iter().find(|mode| mode_name(*mode) == word(name));
    let modes: Option<Vec<_>> = list(text).map(mode).collect();
    modes.ok_or_else(|| "give any of interface, file, database and verification".to_owned())
}

/// An item's name may have commas, so those separate items only if no name is in doubt.
fn items(text: &str) -> Result<Vec<Item>, String> {
    let is_named = |text: &str| text.contains(['=', '＝']);
    let mut items = Vec::new();

    for part in text.split([';', '；', '\n', '\r', LINE_BREAK]) {
        let named = list(part).filter(|piece| is_named(piece)).count();
        let is_one = named == 1 && list(part).next().is_some_and(is_named);

        let pieces = if is_one { vec![part] } else { list(part).collect() };
        for piece in pieces {
            items.push(
                typed::item(piece).map_err(|_| "give each item as CODE or CODE=NAME, with ; between them")?,
            );
        }
    }
    Ok(items)
}
