//! Pieces of the page. Text becomes [`Html`] only by being escaped.

use std::fmt::{self, Display};

use muniment_core::UnixMillis;
use muniment_io::utc;
use muniment_reader::words;

use crate::printable;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Html(String);

/// Rows of a label and a value.
#[derive(Debug, Default)]
pub(super) struct Table(Vec<(Html, Html)>);

impl Html {
    /// Text in no particular language, such as a name from a record.
    pub(super) fn text(text: impl Display) -> Self {
        Self(format!("<bdi>{}</bdi>", escaped(text)))
    }

    /// A digest or a key, for comparing by eye.
    pub(super) fn code(text: impl Display) -> Self {
        Self(format!("<code>{}</code>", escaped(text)))
    }

    /// The same in Chinese and in English.
    pub(super) fn both(chinese: impl Display, english: impl Display) -> Self {
        let (chinese, english) = (escaped(chinese), escaped(english));
        Self(format!("<span lang=\"zh-Hans\">{chinese}</span> <span lang=\"en\">{english}</span>"))
    }

    /// A time in this machine's zone, with its offset.
    pub(super) fn time(time: UnixMillis) -> Self {
        Self::formatted(time, "%Y-%m-%d %H:%M:%S%.3f %:z")
    }

    /// As [`Self::time`], in whole seconds.
    pub(super) fn short_time(time: UnixMillis) -> Self {
        Self::formatted(time, "%Y-%m-%d %H:%M:%S %:z")
    }

    fn formatted(time: UnixMillis, format: &str) -> Self {
        let local = words::local(time).map(|instant| instant.format(format).to_string());
        Self::text(local.unwrap_or_else(|| utc(time)))
    }

    /// Puts it into an element. `class` may be empty.
    pub(super) fn within(self, name: &'static str, class: &'static str) -> Self {
        let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
        Self(format!("<{name}{class}>{}</{name}>", self.0))
    }

    /// Something that a reader must not overlook.
    pub(super) fn warning(self) -> Self {
        self.within("strong", "")
    }

    pub(super) fn then(self, next: &Self) -> Self {
        Self(format!("{self} {next}"))
    }

    /// The items on one line, with a separator between them.
    pub(super) fn joined(items: impl IntoIterator<Item = Self>, separator: &str) -> Self {
        Self(items.into_iter().map(|item| item.0).collect::<Vec<_>>().join(&escaped(separator)))
    }

    pub(super) fn lines(lines: impl IntoIterator<Item = Self>) -> Self {
        Self(lines.into_iter().map(|line| line.within("div", "").0).collect())
    }
}

impl Display for Html {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Table {
    pub(super) fn row(&mut self, chinese: &str, english: &str, value: Html) {
        self.0.push((Html::both(chinese, english), value));
    }
}

impl Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<table>")?;
        self.0
            .iter()
            .try_for_each(|(label, value)| write!(f, "\n<tr><th>{label}</th><td>{value}</td></tr>"))?;
        f.write_str("</table>")
    }
}

fn escaped(text: impl Display) -> String {
    printable(&text.to_string()).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
