//! Names of the evidence files.

use std::fmt;
use std::path::{Path, PathBuf};

use muniment_core::RetentionClass;

use super::thinning::Tier;

/// Rows of one stub, address or tree file.
pub const ROWS_PER_FILE: u64 = 1 << 20;

/// One of the files in `ledger/`, except `CURRENT` and the state dumps, which differ by node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LedgerFile {
    /// Segment of one retention class's records.
    Records(RetentionClass, u32),
    /// Segment of the admissions.
    Admissions(u32),
    /// Address rows of 2^20 leaves.
    Addresses(u32),
    /// Stubs of 2^20 leaves.
    Stubs(u32),
    /// 2^20 hashes of one level.
    Tree(u8, u32),
    /// Segment of a tier of the checkpoints; not compared between nodes.
    Checkpoints(Tier, u32),
}

impl LedgerFile {
    /// Path below `ledger/`.
    #[must_use]
    pub fn relative(self) -> String {
        self.to_string()
    }

    /// Path of the file in a ledger directory.
    #[must_use]
    pub fn path(self, ledger_dir: &Path) -> PathBuf {
        ledger_dir.join(self.relative())
    }

    /// Parses a path relative to `ledger/`.
    #[must_use]
    pub fn parse(relative: &str) -> Option<Self> {
        let (dir, number) = relative.rsplit_once('/')?;
        let number: u32 = number.parse().ok()?;

        let file = match dir {
            "admissions" => Self::Admissions(number),
            "addresses" => Self::Addresses(number),
            "stubs" => Self::Stubs(number),
            "checkpoints" => Self::Checkpoints(Tier::Recent, number),
            _ => match dir.split_once('/')? {
                ("checkpoints", _) => {
                    let tier = Tier::ALL.into_iter().find(|tier| tier.directory() == dir)?;
                    Self::Checkpoints(tier, number)
                }
                ("tree", level) => Self::Tree(level.parse().ok()?, number),
                ("records", class) => {
                    let class = RetentionClass::ALL.into_iter().find(|known| known.directory() == class)?;
                    Self::Records(class, number)
                }
                _ => return None,
            },
        };

        // Accept only the canonical spelling of a number, so that each file has one name.
        (file.relative() == relative).then_some(file)
    }

    /// The file `count` numbers earlier in the same sequence.
    pub(super) fn before(mut self, count: u32) -> Option<Self> {
        let (Self::Records(_, number)
        | Self::Admissions(number)
        | Self::Addresses(number)
        | Self::Stubs(number)
        | Self::Tree(_, number)
        | Self::Checkpoints(_, number)) = &mut self;
        *number = number.checked_sub(count)?;
        Some(self)
    }

    /// Whether all nodes must hold the same bytes.
    #[must_use]
    pub const fn is_common(self) -> bool {
        !matches!(self, Self::Checkpoints(..))
    }
}

impl fmt::Display for LedgerFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Records(class, segment) => write!(f, "records/{}/{segment:08}", class.directory()),
            Self::Admissions(segment) => write!(f, "admissions/{segment:08}"),
            Self::Addresses(number) => write!(f, "addresses/{number:04}"),
            Self::Stubs(number) => write!(f, "stubs/{number:04}"),
            Self::Tree(level, number) => write!(f, "tree/{level:02}/{number:04}"),
            Self::Checkpoints(tier, segment) => write!(f, "{}/{segment:08}", tier.directory()),
        }
    }
}

/// Directories that a ledger has from the start.
pub(crate) fn directories() -> Vec<String> {
    let fixed = ["admissions", "addresses", "stubs", "tree", "world", "records"];
    let tiers = Tier::ALL.into_iter().map(|tier| tier.directory().to_owned());
    let classes = RetentionClass::ALL.into_iter().map(|class| format!("records/{}", class.directory()));
    fixed.into_iter().map(str::to_owned).chain(tiers).chain(classes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip_and_other_spellings_are_rejected() {
        let files = [
            LedgerFile::Records(RetentionClass::SixMonths, 7),
            LedgerFile::Admissions(0),
            LedgerFile::Addresses(10_000),
            LedgerFile::Stubs(3),
            LedgerFile::Tree(20, 1),
            LedgerFile::Checkpoints(Tier::Recent, 2),
            LedgerFile::Checkpoints(Tier::Minutes, 0),
            LedgerFile::Checkpoints(Tier::Forever, 11),
        ];
        for file in files {
            assert_eq!(LedgerFile::parse(&file.relative()), Some(file));
        }
        for name in ["stubs/00003", "stubs/3", "stubs/+003", "tree/1/0000", "records/2y/00000000", "x"] {
            assert_eq!(LedgerFile::parse(name), None, "{name}");
        }
    }
}
