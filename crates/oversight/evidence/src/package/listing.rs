//! Finds a package's files among the names in a directory or a zip file, whichever programs copied them.

use std::collections::{BTreeMap, BTreeSet};

use super::entry::Entry;
use crate::{Fault, printable};

/// The most names in a package, with those of folders and system files.
pub(super) const NAMES_MAX: usize = 200_000;
/// The most signatures in a package, and the most other files whose names are kept.
const SHOWN_MAX: usize = 16;
const SYSTEM_NAMES: [&str; 4] = ["__MACOSX", "@eaDir", "Thumbs.db", "desktop.ini"];

/// Takes a file's path, as [`path_of`] returns it, and its location.
pub(super) type Visit<'a, L> = &'a mut dyn FnMut(&str, L) -> Result<(), Fault>;

/// The files that lie beside a package's own. They are never opened, and their names are safe to print.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unlisted {
    /// The `MANIFEST.*` files, sorted.
    pub signatures: Vec<String>,
    /// The first of the other files, sorted.
    pub others: Vec<String>,
    /// The number of all other files.
    pub other_count: usize,
    /// The numbers by which other files are named, as receipts and stamps are.
    numbers: BTreeSet<u64>,
}

impl Unlisted {
    /// Whether one of them may be this receipt or stamp, in another folder or with another ending.
    pub(super) fn may_have(&self, entry: Entry) -> bool {
        number(&entry.to_string()).is_some_and(|number| self.numbers.contains(&number))
    }
}

fn number(path: &str) -> Option<u64> {
    path.rsplit('/').next()?.split('.').next()?.parse().ok()
}

/// `L` is where a file is in its container.
#[derive(Debug)]
pub(super) struct Listing<L> {
    pub(super) files: BTreeMap<Entry, L>,
    pub(super) unlisted: Unlisted,
}

impl<L> Listing<L> {
    /// `each` visits every name. It runs twice, so that the names need not be in memory.
    pub(super) fn new(each: impl Fn(Visit<'_, L>) -> Result<(), Fault>) -> Result<Self, Fault> {
        let mut root = None;
        let mut count = 0;
        each(&mut |path, _| {
            count += 1;
            if count > NAMES_MAX {
                return Err(Fault::malformed(format_args!("it has over {NAMES_MAX} files")));
            }
            if root_of(path).is_some_and(|folder| root.replace(folder.to_owned()).is_some()) {
                return Err(Fault::malformed("it has more than one MANIFEST: verify one package at a time"));
            }
            Ok(())
        })?;

        let root = root.ok_or_else(|| {
            Fault::malformed(
                "it has no MANIFEST: name what `muniment evidence export` wrote. If the package is inside it, \
                 unpack it and name that",
            )
        })?;

        let mut listing = Self { files: BTreeMap::new(), unlisted: Unlisted::default() };
        each(&mut |path, location| listing.add(path, path.strip_prefix(&root), location))?;
        Ok(listing)
    }

    /// `own` is the path below the package's root, if the file is there.
    fn add(&mut self, path: &str, own: Option<&str>, location: L) -> Result<(), Fault> {
        if is_ignored(path) {
            return Ok(());
        }
        if let Some(entry) = own.and_then(Entry::in_any_case) {
            return match self.files.insert(entry, location) {
                Some(_) => Err(Fault::malformed(format_args!("it has {entry} twice"))),
                None => Ok(()),
            };
        }

        let is_signature =
            own.is_some_and(|name| name.to_ascii_uppercase().starts_with("MANIFEST.") && !name.contains('/'));
        let names = if is_signature { &mut self.unlisted.signatures } else { &mut self.unlisted.others };
        if is_signature && names.len() == SHOWN_MAX {
            return Err(Fault::malformed(format_args!("there are over {SHOWN_MAX} MANIFEST.* files")));
        }

        names.push(printable(own.unwrap_or(path)));
        names.sort_unstable();
        names.truncate(SHOWN_MAX);
        self.unlisted.numbers.extend(number(path));
        self.unlisted.other_count += usize::from(!is_signature);
        Ok(())
    }
}

/// If a path is a manifest's: its folder, with any final slash.
pub(super) fn root_of(path: &str) -> Option<&str> {
    let name = path.rsplit('/').next().unwrap_or(path);
    let is_manifest = Entry::in_any_case(name) == Some(Entry::Manifest) && !is_ignored(path);
    is_manifest.then(|| &path[..path.len() - name.len()])
}

/// A name as text, with slashes between its parts. Windows in China writes names in GB 18030.
pub(super) fn path_of(name: &[u8]) -> String {
    let text = str::from_utf8(name)
        .map_or_else(|_| encoding_rs::GB18030.decode_without_bom_handling(name).0, Into::into);
    text.split(['/', '\\']).filter(|part| *part != ".").collect::<Vec<_>>().join("/")
}

/// Whether a path is a folder's, is hidden, or is one that systems add when a user copies or looks at a
/// package.
pub(super) fn is_ignored(path: &str) -> bool {
    let is_system = |part: &str| {
        // A Mac ends this name with a carriage return, which other systems drop or replace.
        let is_icon = part.strip_prefix("Icon").is_some_and(|rest| {
            rest.chars().count() <= 1 && !rest.starts_with(|next: char| next.is_ascii_alphanumeric())
        });
        let is_known = SYSTEM_NAMES.iter().any(|known| part.eq_ignore_ascii_case(known));
        is_icon || is_known || part.starts_with('.') || part.ends_with("Zone.Identifier")
    };
    path.is_empty() || path.ends_with('/') || path.split('/').any(is_system)
}
