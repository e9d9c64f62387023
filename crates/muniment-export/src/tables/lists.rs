//! The tables `findings` and `unmatched`. They have no free text, and no values of differences or corrections.

use muniment_findings_cache::{DayList, DayRow};
use serde_json::Value;

use crate::columnar::{Cell, Column, Row, Type};
use crate::sensitive::{Included, Sensitive};

/// How much of what a row rests on is confidential.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrecy {
    None,
    /// One of its reports is open. Another report, or a correction, is confidential.
    Partial,
    Whole,
}

impl Secrecy {
    /// Any bureau can add a confidential half to an exchange, which must not hide a finding against it.
    fn shows(self, column: &str) -> bool {
        match column {
            "type" | "state" | "state_uncertain" | "reason" | "source" | "awaits_reply" => true,
            "status" | "kind" | "moved" => true,
            "bureau" | "data_of" | "claimant" => self != Self::Whole,
            _ => self == Self::None,
        }
    }
}

const FIRST_COLUMNS: [Column; 4] = [
    ("leaf", Type::Integer),
    ("tree_size", Type::Integer),
    ("confidential", Type::Boolean),
    ("counted", Type::Boolean),
];

pub(crate) struct ListTable {
    pub(crate) name: &'static str,
    pub(crate) list: DayList,
    /// The further columns, each with a pointer to its value in the commands' JSON.
    further: &'static [(&'static str, Type, &'static str)],
}

pub(crate) const LIST_TABLES: [ListTable; 2] = [
    ListTable {
        name: "findings",
        list: DayList::Findings,
        further: &[
            ("type", Type::Text, "/type"),
            ("state", Type::Text, "/state"),
            ("state_uncertain", Type::Boolean, "/state_uncertain"),
            ("reason", Type::Text, "/reason"),
            ("source", Type::Text, "/source"),
            ("bureau", Type::Integer, "/bureau"),
            ("data_of", Type::Integer, "/data_of"),
            ("claimant", Type::Integer, "/claimant"),
            ("awaits_reply", Type::Boolean, "/awaits_reply"),
            ("changed_by", Type::Integer, "/changed_by"),
            ("other_leaf", Type::Integer, "/other_leaf"),
            ("duplicate_of", Type::Integer, "/duplicate_of"),
            ("moved", Type::Boolean, "/moved"),
            ("flags", Type::Texts, "/flags"),
            ("occurred_at", Type::Time, "/occurred_at_ms"),
            ("noticed_at", Type::Time, "/noticed_at_ms"),
            ("kind", Type::Text, "/kind"),
            ("exchange", Type::Text, "/exchange"),
            ("provider", Type::Text, "/provider"),
            ("consumer", Type::Text, "/consumer"),
            ("data_set", Type::Text, "/what"),
            ("licence", Type::Text, "/what"),
            ("row_count", Type::Count, "/rows"),
        ],
    },
    ListTable {
        name: "unmatched",
        list: DayList::Unmatched,
        further: &[
            ("status", Type::Text, "/status"),
            ("kind", Type::Text, "/kind"),
            ("occurred_at", Type::Time, "/occurred_at_ms"),
            ("exchange", Type::Text, "/exchange"),
            ("provider", Type::Text, "/provider"),
            ("consumer", Type::Text, "/consumer"),
            ("data_set", Type::Text, "/data_set"),
            ("provider_leaves", Type::Integers, "/provider_leaves"),
            ("consumer_leaves", Type::Integers, "/consumer_leaves"),
            ("differing_fields", Type::Texts, "/differences"),
            ("missing_side", Type::Text, "/missing/side"),
        ],
    },
];

impl ListTable {
    pub(crate) fn columns(&self) -> Vec<Column> {
        let further = self.further.iter().map(|(name, of_type, _)| (*name, *of_type));
        FIRST_COLUMNS.into_iter().chain(further).collect()
    }

    pub(crate) fn row<'a>(
        &self,
        listed: &'a DayRow,
        tree_size: u64,
        secrecy: Secrecy,
        included: &Included,
    ) -> Row<'a> {
        let mut row = vec![
            Cell::Number(listed.leaves[0]),
            Cell::Number(tree_size),
            Cell::Boolean(secrecy != Secrecy::None),
            Cell::Boolean(listed.is_counted),
        ];

        let kept = if included.contains(&Sensitive::Confidential) { Secrecy::None } else { secrecy };
        let is_of_licence = listed.json["kind"] == "licence_used";
        for (name, _, pointer) in self.further {
            let is_exported = match *name {
                _ if !kept.shows(name) => false,
                "data_set" => !is_of_licence,
                "licence" => is_of_licence && included.contains(&Sensitive::Licences),
                _ => true,
            };
            row.push(listed.json.pointer(pointer).filter(|_| is_exported).map_or(Cell::Null, cell));
        }
        row
    }
}

fn cell(value: &Value) -> Cell<'_> {
    match value {
        Value::Bool(value) => Cell::Boolean(*value),
        Value::Number(number) => number.as_u64().map_or(Cell::Null, Cell::Number),
        Value::String(text) if !text.is_empty() => Cell::text(text),
        Value::Array(values) => Cell::List(values.iter().map(cell).collect()),
        Value::Object(difference) => difference.get("field").map_or(Cell::Null, cell),
        Value::Null | Value::String(_) => Cell::Null,
    }
}
