//! Rows in Parquet files. No other module uses the Parquet library.

mod reader;
mod writer;

use std::borrow::Cow;

use parquet::schema::parser::parse_message_type;

pub(crate) use self::reader::read_rows;
pub(crate) use self::writer::RowWriter;

/// The bytes of a `DECIMAL(20,0)`.
const COUNT_BYTES: usize = 9;

/// A column's type. Every column may be null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Boolean,
    Integer,
    /// Milliseconds since 1970 in UTC.
    Time,
    /// Days since 1970.
    Day,
    /// Any unsigned 64-bit number. It is a decimal, because engines overflow or refuse such integers' sums.
    Count,
    Text,
    Bytes,
    Texts,
    Integers,
}

pub(crate) type Column = (&'static str, Type);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cell<'a> {
    Null,
    Boolean(bool),
    Number(u64),
    /// Also text.
    Bytes(Cow<'a, [u8]>),
    List(Vec<Self>),
}

pub(crate) type Row<'a> = Vec<Cell<'a>>;

impl<'a> Cell<'a> {
    pub(crate) const fn text(text: &'a str) -> Self {
        Self::Bytes(Cow::Borrowed(text.as_bytes()))
    }

    pub(crate) fn owned(bytes: impl Into<Vec<u8>>) -> Self {
        Self::Bytes(Cow::Owned(bytes.into()))
    }

    pub(crate) fn into_owned(self) -> Cell<'static> {
        match self {
            Self::Null => Cell::Null,
            Self::Boolean(value) => Cell::Boolean(value),
            Self::Number(number) => Cell::Number(number),
            Self::Bytes(bytes) => Cell::owned(bytes),
            Self::List(cells) => Cell::List(cells.into_iter().map(Cell::into_owned).collect()),
        }
    }
}

impl Type {
    fn declaration(self, name: &str) -> String {
        let list = |element| {
            format!("optional group {name} (LIST) {{ repeated group list {{ required {element}; }} }}")
        };

        match self {
            Self::Boolean => format!("optional boolean {name};"),
            Self::Integer => format!("optional int64 {name};"),
            Self::Time => format!("optional int64 {name} (TIMESTAMP(MILLIS,true));"),
            Self::Day => format!("optional int32 {name} (DATE);"),
            Self::Count => format!("optional fixed_len_byte_array({COUNT_BYTES}) {name} (DECIMAL(20,0));"),
            Self::Text => format!("optional binary {name} (STRING);"),
            Self::Bytes => format!("optional binary {name};"),
            Self::Texts => list("binary element (STRING)"),
            Self::Integers => list("int64 element"),
        }
    }
}

fn schema(columns: &[Column]) -> parquet::errors::Result<parquet::schema::types::Type> {
    let declarations = Vec::from_iter(columns.iter().map(|(name, of_type)| of_type.declaration(name)));
    parse_message_type(&format!("message schema {{ {} }}", declarations.join(" ")))
}
