//! Reads back what [`RowWriter`](super::RowWriter) has written.

use std::fs::File;

use anyhow::{bail, ensure};
use parquet::file::reader::{FileReader as _, SerializedFileReader};
use parquet::record::Field;
use parquet::record::reader::RowIter;

use super::{Cell, Column, Row, schema};

/// The `wanted` columns of a file, which must have exactly `columns`.
pub(crate) fn read_rows(
    file: File,
    columns: &[Column],
    wanted: &[Column],
) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Row<'static>>> + use<>> {
    let reader = SerializedFileReader::new(file)?;
    ensure!(*reader.metadata().file_metadata().schema() == schema(columns)?, "it has other columns");

    let rows = RowIter::from_file_into(Box::new(reader)).project(Some(schema(wanted)?))?;
    Ok(rows.map(|row| row?.into_columns().into_iter().map(|(_, field)| cell(field)).collect()))
}

fn cell(field: Field) -> anyhow::Result<Cell<'static>> {
    Ok(match field {
        Field::Null => Cell::Null,
        Field::Bool(value) => Cell::Boolean(value),
        Field::Long(number) | Field::TimestampMillis(number) => Cell::Number(number.try_into()?),
        Field::Date(day) => Cell::Number(day.try_into()?),
        Field::Decimal(decimal) => {
            let [0, magnitude @ ..] = decimal.data() else { bail!("a count is out of range") };
            Cell::Number(u64::from_be_bytes(magnitude.try_into()?))
        }
        Field::Str(text) => Cell::owned(text),
        Field::Bytes(bytes) => Cell::owned(bytes.data()),
        Field::ListInternal(list) => {
            Cell::List(list.elements().iter().cloned().map(cell).collect::<anyhow::Result<_>>()?)
        }
        _ => bail!("a value has an unknown type"),
    })
}
