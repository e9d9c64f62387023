//! How a sheet looks to a person, apart from number formats: what is struck out, hidden, or not yet computed.

use std::io;

use super::parts::{Attributes, Node, Parts};
use super::ranges::{COLUMNS_MAX, Cover};
use super::{too_large, unreadable};

/// More cells with values than this do not fit into a workbook's parts.
const CELLS_MAX: usize = 32_000_000;
/// No text can be read in a lower row, in points, or in a narrower column, in characters.
const HEIGHT_MIN: f64 = 3.0;
const WIDTH_MIN: f64 = 0.5;

/// What the look of every sheet depends on.
pub(super) struct BookLook {
    /// Each sheet's part, in the workbook's order.
    sheet_paths: Vec<Option<String>>,
    /// Whether the workbook's writer left its formulas for a spreadsheet to compute.
    is_uncomputed: bool,
    /// For each shared string, whether a part of it is struck out.
    struck_strings: Vec<bool>,
    /// For each style of a conditional format, whether it strikes text out.
    striking_conditions: Vec<bool>,
}

impl BookLook {
    pub(super) fn read(parts: &mut Parts<'_>) -> io::Result<Self> {
        let (folder, name) = parts.main_part()?;
        let related = parts.related(&folder, &name)?;

        let mut sheet_paths = Vec::new();
        let mut is_uncomputed = false;
        parts.visit(&format!("{folder}{name}"), |node| match node {
            Node::Start("sheet", attributes) => {
                let relation = attributes.text("id").and_then(|id| related.get(&*id));
                sheet_paths.push(relation.map(|relation| relation.path.clone()));
            }
            Node::Start("calcPr", attributes) => {
                // Older versions of Apache POI ask for a calculation by naming no version of the calculating program.
                is_uncomputed |= attributes.is_set("fullCalcOnLoad")
                    || attributes.truth("calcCompleted") == Some(false)
                    || attributes.number("calcId") == Some(0_u64);
            }
            _ => {}
        })?;

        let mut struck_strings = Vec::new();
        let mut text = RichText::default();
        parts.visit(&format!("{folder}sharedStrings.xml"), |node| match node {
            Node::End("si") => struck_strings.push(std::mem::take(&mut text).has_struck_part),
            node => text.add(node),
        })?;

        let mut striking_conditions = Vec::new();
        let mut strikes = false;
        parts.visit(&format!("{folder}styles.xml"), |node| match node {
            Node::Start("dxf", _) => strikes = false,
            Node::Start("strike", attributes) => strikes = is_on(attributes),
            Node::End("dxf") => striking_conditions.push(strikes),
            _ => {}
        })?;

        Ok(Self { sheet_paths, is_uncomputed, struck_strings, striking_conditions })
    }
}

/// Follows the runs of a text, each of which has its own font.
#[derive(Default)]
struct RichText {
    is_run_struck: bool,
    has_struck_part: bool,
}

impl RichText {
    fn add(&mut self, node: Node<'_>) {
        match node {
            Node::Start("strike", attributes) => self.is_run_struck = is_on(attributes),
            Node::Text(text) => self.has_struck_part |= self.is_run_struck && !text.trim().is_empty(),
            Node::End("r") => self.is_run_struck = false,
            _ => {}
        }
    }
}

/// A font's property is on unless its value says otherwise.
fn is_on(property: Attributes<'_>) -> bool {
    property.truth("val").unwrap_or(true)
}

#[derive(Clone, Copy, Default)]
pub(super) struct CellLook {
    pub(super) has_formula: bool,
    pub(super) has_struck_part: bool,
    pub(super) row: LineLook,
}

/// The look of a whole row or column.
#[derive(Clone, Copy, Default)]
pub(super) struct LineLook {
    pub(super) is_hidden: bool,
    /// This applies to the cells that have no style of their own.
    pub(super) is_struck: bool,
}

#[derive(Default)]
pub(super) struct SheetLook {
    /// One for each cell, in the order of the sheet's part.
    pub(super) cells: Vec<CellLook>,
    pub(super) columns: Vec<LineLook>,
    /// Whether the saved results of the sheet's formulas may be older than the cells that they depend on.
    pub(super) is_uncomputed: bool,
    /// The results of array formulas. Only the first cell of each has the formula.
    pub(super) array_results: Cover,
    /// The cells that a conditional format strikes out if its condition holds.
    pub(super) may_be_struck: Cover,
}

impl SheetLook {
    /// Reads the sheet at a position in the workbook. `struck_styles` says for each style whether it strikes out.
    pub(super) fn read(
        parts: &mut Parts<'_>,
        book: &BookLook,
        position: usize,
        struck_styles: &[bool],
    ) -> io::Result<Self> {
        let path = book.sheet_paths.get(position).and_then(Option::as_ref);
        let path = path.ok_or_else(|| unreadable("a sheet has no part"))?;

        let columns = vec![LineLook::default(); COLUMNS_MAX as usize];
        let mut reader = LookReader {
            book,
            struck_styles,
            look: Self { columns, is_uncomputed: book.is_uncomputed, ..Self::default() },
            row: LineLook::default(),
            cell: None,
            condition_ranges: None,
        };
        parts.visit(path, |node| reader.add(node))?;

        if reader.look.cells.len() > CELLS_MAX {
            return Err(too_large(format_args!("a sheet has over {CELLS_MAX} cells")));
        }
        Ok(reader.look)
    }
}

struct LookReader<'a> {
    book: &'a BookLook,
    struck_styles: &'a [bool],
    look: SheetLook,
    row: LineLook,
    cell: Option<OpenCell>,
    /// The ranges of the conditional format that is being read, until one of its rules strikes out.
    condition_ranges: Option<String>,
}

/// The cell that is being read.
#[derive(Default)]
struct OpenCell {
    has_formula: bool,
    has_shared_string: bool,
    /// The number of its shared string, as text.
    value: String,
    text: RichText,
}

impl LookReader<'_> {
    fn add(&mut self, node: Node<'_>) {
        if self.cell.is_some() {
            return self.add_to_cell(node);
        }

        match node {
            Node::Start("col", attributes) => self.add_columns(attributes),
            Node::Start("row", attributes) => {
                let is_flat = attributes.number("ht").is_some_and(|height: f64| height < HEIGHT_MIN);
                let is_hidden = attributes.is_set("hidden") || is_flat;
                self.row =
                    LineLook { is_hidden, is_struck: is_listed(self.struck_styles, attributes.number("s")) };
            }
            Node::Start("c", attributes) => {
                let has_shared_string = attributes.text("t").is_some_and(|kind| kind == "s");
                self.cell = Some(OpenCell { has_shared_string, ..OpenCell::default() });
            }
            Node::Start("sheetCalcPr", attributes) => {
                self.look.is_uncomputed |= attributes.is_set("fullCalcOnLoad");
            }

            // Excel's extended form of a conditional format has its own font, and names its ranges only afterwards.
            // It counts for the whole sheet.
            Node::Start("conditionalFormatting", attributes) => {
                self.condition_ranges = Some(attributes.text("sqref").unwrap_or_default().into_owned());
            }
            Node::Start("cfRule", rule)
                if is_listed(&self.book.striking_conditions, rule.number("dxfId")) =>
            {
                self.add_striking_rule();
            }
            Node::Start("strike", attributes) if is_on(attributes) => self.add_striking_rule(),
            Node::End("conditionalFormatting") => self.condition_ranges = None,
            _ => {}
        }
    }

    fn add_columns(&mut self, attributes: Attributes<'_>) {
        let is_flat = attributes.number("width").is_some_and(|width: f64| width < WIDTH_MIN);
        let is_hidden = attributes.is_set("hidden") || is_flat;
        let look =
            LineLook { is_hidden, is_struck: is_listed(self.struck_styles, attributes.number("style")) };

        let [first, last] = ["min", "max"].map(|name| attributes.number::<usize>(name).unwrap_or_default());
        self.look
            .columns
            .iter_mut()
            .take(last)
            .skip(first.saturating_sub(1))
            .for_each(|column| *column = look);
    }

    fn add_striking_rule(&mut self) {
        if let Some(ranges) = self.condition_ranges.take() {
            self.look.may_be_struck.add(&ranges);
        }
    }

    fn add_to_cell(&mut self, node: Node<'_>) {
        let Some(cell) = &mut self.cell else { return };
        cell.text.add(node);

        match node {
            Node::Start("f", attributes) => {
                cell.has_formula = true;

                // Each cell of a shared formula says itself that it has one.
                let is_shared = attributes.text("t").is_some_and(|kind| kind == "shared");
                if let Some(range) = attributes.text("ref").filter(|range| range.contains(':') && !is_shared)
                {
                    self.look.array_results.add(&range);
                }
            }
            Node::Start("v", _) => cell.value.clear(),
            Node::Text(text) if cell.has_shared_string => cell.value.push_str(text),
            Node::End("c") => {
                let is_string_struck = is_listed(&self.book.struck_strings, cell.value.trim().parse().ok());
                let has_struck_part = cell.text.has_struck_part || is_string_struck;

                if self.look.cells.len() <= CELLS_MAX {
                    self.look.cells.push(CellLook {
                        has_formula: cell.has_formula,
                        has_struck_part,
                        row: self.row,
                    });
                }
                self.cell = None;
            }
            _ => {}
        }
    }
}

/// Whether a list of truth values has a true one at a position.
fn is_listed(truths: &[bool], position: Option<usize>) -> bool {
    position.and_then(|position| truths.get(position)) == Some(&true)
}
