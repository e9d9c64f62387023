//! Streams the XML of a workbook's parts, for what calamine does not read.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufReader};

use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use zip::ZipArchive;

use super::unreadable;

/// A piece of XML. Names have no namespace prefix, and an empty element has both a start and an end.
#[derive(Clone, Copy)]
pub(super) enum Node<'a> {
    Start(&'a str, Attributes<'a>),
    Text(&'a str),
    End(&'a str),
}

#[derive(Clone, Copy)]
pub(super) struct Attributes<'a>(&'a BytesStart<'a>);

impl<'a> Attributes<'a> {
    pub(super) fn text(self, name: &str) -> Option<Cow<'a, str>> {
        let mut attributes = self.0.attributes();
        let mut readable = attributes.with_checks(false).map_while(Result::ok);

        let found = readable.find(|attribute| attribute.key.local_name().into_inner() == name)?;
        found.normalized_value(XmlVersion::Implicit1_0).ok()
    }

    pub(super) fn number<T: std::str::FromStr>(self, name: &str) -> Option<T> {
        self.text(name)?.trim().parse().ok()
    }

    pub(super) fn truth(self, name: &str) -> Option<bool> {
        self.text(name).map(|text| !matches!(text.trim(), "0" | "false"))
    }

    /// Whether a truth value is present and true.
    pub(super) fn is_set(self, name: &str) -> bool {
        self.truth(name) == Some(true)
    }
}

pub(super) struct Parts<'a>(pub(super) ZipArchive<BufReader<&'a File>>);

impl Parts<'_> {
    /// Visits each node of a part. An absent part has none.
    pub(super) fn visit(&mut self, path: &str, mut visit: impl FnMut(Node<'_>)) -> io::Result<()> {
        let Some(index) = self.index_of(path) else { return Ok(()) };
        let mut reader = Reader::from_reader(BufReader::new(self.0.by_index(index).map_err(unreadable)?));
        reader.config_mut().expand_empty_elements = true;
        reader.config_mut().check_end_names = false;

        let mut buffer = Vec::new();
        loop {
            match reader.read_event_into(&mut buffer).map_err(unreadable)? {
                Event::Start(tag) => visit(Node::Start(tag.local_name().into_inner(), Attributes(&tag))),
                Event::End(tag) => visit(Node::End(tag.local_name().into_inner())),
                Event::Text(text) => visit(Node::Text(&text)),
                Event::CData(text) => visit(Node::Text(&text)),
                Event::GeneralRef(entity) => visit(Node::Text(&entity)),
                Event::Eof => return Ok(()),
                _ => {}
            }
            buffer.clear();
        }
    }

    /// Finds the same part as calamine: the last with this path, in any letter case and with either slash.
    fn index_of(&self, path: &str) -> Option<usize> {
        let comparable = |path: &str| path.replace('\\', "/").to_ascii_lowercase();
        let wanted = comparable(path);

        let names = self.0.file_names_raw().map(|name| comparable(&String::from_utf8_lossy(name)));
        names.enumerate().filter(|(_, name)| *name == wanted).map(|(index, _)| index).last()
    }

    /// The folder and the name of the part that lists the sheets, such as `xl/` and `workbook.xml`.
    pub(super) fn main_part(&mut self) -> io::Result<(String, String)> {
        let mut related = self.related("", "")?.into_values();
        let main = related.find(|relation| relation.kind.ends_with("/officeDocument"));
        let path = main.ok_or_else(|| unreadable("it has no main part"))?.path;

        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        Ok((folder.to_owned(), name.to_owned()))
    }

    /// The parts that one part refers to, by their ID.
    pub(super) fn related(&mut self, folder: &str, name: &str) -> io::Result<HashMap<String, Relation>> {
        let mut related = HashMap::new();

        self.visit(&format!("{folder}_rels/{name}.rels"), |node| {
            let Node::Start("Relationship", attributes) = node else { return };
            let [id, kind, target] =
                ["Id", "Type", "Target"].map(|name| attributes.text(name).unwrap_or_default().into_owned());

            let path = target.strip_prefix('/').map_or_else(|| format!("{folder}{target}"), str::to_owned);
            related.insert(id, Relation { kind, path });
        })?;
        Ok(related)
    }
}

pub(super) struct Relation {
    kind: String,
    pub(super) path: String,
}
