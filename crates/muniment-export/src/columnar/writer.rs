//! Collects rows by column, and writes them as row groups.
//!
//! Equal rows must give equal bytes in every release of a schema version, because `verify` writes them again.

use std::io::Write;
use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::Compression;
use parquet::data_type::{
    BoolType, ByteArray, ByteArrayType, DataType, FixedLenByteArray, FixedLenByteArrayType, Int32Type,
    Int64Type,
};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};

use super::{Cell, Column, Type, schema};

/// In the form that Spark parses. The number is the schema version's.
const CREATED_BY: &str = "muniment-export version 1.0.0 (build 1)";
/// A row group ends at so many rows, or at so many bytes of memory.
const GROUP_ROWS: usize = 65_536;
const GROUP_BYTES: usize = 48 << 20;
/// A column with more distinct values than fit here, such as an ID, continues without a dictionary.
const DICTIONARY_BYTES: usize = 64 << 10;

/// Parquet's definition levels: how much of a value is there.
const NULL: i16 = 0;
const PRESENT: i16 = 1;
const ELEMENT: i16 = 2;

pub(crate) struct RowWriter<W: Write + Send> {
    file: SerializedFileWriter<W>,
    columns: Vec<Values>,
    rows: usize,
    bytes: usize,
}

impl<W: Write + Send> RowWriter<W> {
    pub(crate) fn new(out: W, columns: &[Column]) -> anyhow::Result<Self> {
        let mut properties = WriterProperties::builder()
            .set_created_by(CREATED_BY.to_owned())
            .set_compression(Compression::SNAPPY)
            .set_dictionary_page_size_limit(DICTIONARY_BYTES)
            .set_statistics_enabled(EnabledStatistics::None);

        // Only leaves and times are ordered enough for an engine to skip row groups by their ranges.
        for (name, _) in columns.iter().filter(|(_, of_type)| matches!(of_type, Type::Integer | Type::Time)) {
            properties = properties.set_column_statistics_enabled((*name).into(), EnabledStatistics::Chunk);
        }

        Ok(Self {
            file: SerializedFileWriter::new(out, Arc::new(schema(columns)?), Arc::new(properties.build()))?,
            columns: columns.iter().map(|(_, of_type)| Values::new(*of_type)).collect(),
            rows: 0,
            bytes: 0,
        })
    }

    /// Columns beyond the row's end are null.
    pub(crate) fn push(&mut self, row: &[Cell<'_>]) -> anyhow::Result<()> {
        for (position, column) in self.columns.iter_mut().enumerate() {
            self.bytes += column.push(row.get(position).unwrap_or(&Cell::Null));
        }
        self.rows += 1;

        if self.rows >= GROUP_ROWS || self.bytes >= GROUP_BYTES { self.write_group() } else { Ok(()) }
    }

    pub(crate) fn finish(mut self) -> anyhow::Result<W> {
        if self.rows > 0 {
            self.write_group()?;
        }
        Ok(self.file.into_inner()?)
    }

    fn write_group(&mut self) -> anyhow::Result<()> {
        let mut group = self.file.next_row_group()?;
        for values in &mut self.columns {
            let mut column = group.next_column()?.expect("the schema was made from these columns");
            values.drain_into(&mut column)?;
            column.close()?;
        }
        group.close()?;

        self.rows = 0;
        self.bytes = 0;
        Ok(())
    }
}

/// One column of a row group.
struct Values {
    of_type: Type,
    definitions: Vec<i16>,
    /// 0 where a row begins, and 1 for a further element of its list.
    repetitions: Vec<i16>,
    numbers: Vec<u64>,
    /// The values that are bytes, one after another, and where each ends.
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Values {
    const fn new(of_type: Type) -> Self {
        Self {
            of_type,
            definitions: Vec::new(),
            repetitions: Vec::new(),
            numbers: Vec::new(),
            bytes: Vec::new(),
            ends: Vec::new(),
        }
    }

    /// Returns about how much memory that took.
    fn push(&mut self, cell: &Cell<'_>) -> usize {
        match cell {
            Cell::Null => self.push_at(cell, NULL, 0),
            Cell::List(elements) if !elements.is_empty() => {
                let numbered = elements.iter().enumerate();
                numbered
                    .map(|(position, element)| self.push_at(element, ELEMENT, (position > 0).into()))
                    .sum()
            }
            _ => self.push_at(cell, PRESENT, 0),
        }
    }

    fn push_at(&mut self, cell: &Cell<'_>, definition: i16, repetition: i16) -> usize {
        let bytes_before = self.bytes.len();
        self.definitions.push(definition);
        self.repetitions.push(repetition);

        match cell {
            Cell::Null | Cell::List(_) => {}
            Cell::Boolean(value) => self.numbers.push((*value).into()),
            Cell::Number(count) if self.of_type == Type::Count => {
                // The sign.
                self.bytes.push(0);
                self.end_with(&count.to_be_bytes());
            }
            Cell::Number(number) => self.numbers.push(*number),
            Cell::Bytes(bytes) => self.end_with(bytes),
        }
        size_of::<u64>() + self.bytes.len() - bytes_before
    }

    fn end_with(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        self.ends.push(self.bytes.len());
    }

    fn drain_into(&mut self, column: &mut SerializedColumnWriter<'_>) -> anyhow::Result<()> {
        let bytes = Bytes::from(std::mem::take(&mut self.bytes));
        let starts = std::iter::once(&0).chain(&self.ends);
        let arrays = starts.zip(&self.ends).map(|(start, end)| ByteArray::from(bytes.slice(*start..*end)));
        let numbers = self.numbers.iter().copied();

        match self.of_type {
            Type::Boolean => self.write::<BoolType>(column, numbers.map(|number| number != 0).collect()),
            Type::Day => {
                self.write::<Int32Type>(column, numbers.map(i32::try_from).collect::<Result<_, _>>()?)
            }
            Type::Integer | Type::Integers | Type::Time => {
                self.write::<Int64Type>(column, numbers.map(i64::try_from).collect::<Result<_, _>>()?)
            }
            Type::Count => {
                self.write::<FixedLenByteArrayType>(column, arrays.map(FixedLenByteArray::from).collect())
            }
            Type::Text | Type::Texts | Type::Bytes => self.write::<ByteArrayType>(column, arrays.collect()),
        }?;

        // The next group reuses the memory.
        self.bytes = bytes.into();
        self.bytes.clear();
        self.ends.clear();
        self.numbers.clear();
        self.definitions.clear();
        self.repetitions.clear();
        Ok(())
    }

    fn write<T: DataType>(
        &self,
        column: &mut SerializedColumnWriter<'_>,
        values: Vec<T::T>,
    ) -> anyhow::Result<()> {
        let is_list = matches!(self.of_type, Type::Texts | Type::Integers);
        let repetitions = is_list.then_some(self.repetitions.as_slice());

        column.typed::<T>().write_batch(&values, Some(&self.definitions), repetitions)?;
        Ok(())
    }
}
