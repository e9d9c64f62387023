//! A trust file as a user gave it, and `muniment trust show`.

use std::fs::File;
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::members::{Member, MemberList};
use muniment_core::trust::{TRUST_BYTES_MAX, TrustFile};
use muniment_core::{Hash, Suite};
use serde::Serialize;

use super::{bounded, cleaned};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;

/// A label and its value.
pub(super) type Line = (&'static str, String);

/// A trust file, and the checksum that identifies it.
pub(super) struct Trusted {
    pub(super) file: TrustFile,
    /// The SHA-256 of the bytes as they were read, as `sha256sum` prints it.
    pub(super) sha256: Hash,
}

#[derive(Serialize)]
struct TrustJson<'a> {
    origin: &'a str,
    suite: &'a str,
    ledger_id: String,
    trust_file_sha256: String,
    epochs: Vec<ListJson>,
}

#[derive(Serialize)]
pub(super) struct ListJson {
    epoch: u64,
    digest: String,
    q: u32,
    members: Vec<MemberJson>,
}

#[derive(Serialize)]
struct MemberJson {
    bureau: u32,
    code: String,
    cosigning_key: String,
    admission_key: String,
}

impl Trusted {
    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let opened = File::open(path).with_context(|| format!("open {}", path.display()))?;
        let bytes = bounded(opened, path, TRUST_BYTES_MAX)?;
        let sha256 = Suite::Sha256.hash(&[&bytes]);
        let file = TrustFile::from_json(&cleaned(bytes, TRUST_BYTES_MAX));
        Ok(Self { file: file.with_context(|| format!("read {}", path.display()))?, sha256 })
    }

    pub(super) fn newest_epoch(&self) -> u64 {
        self.file.epochs.last().map_or(0, |list| list.epoch)
    }

    pub(super) fn file_line(&self) -> Line {
        ("trust file", format!("SHA-256 {}, ends at epoch {}", self.sha256, self.newest_epoch()))
    }

    pub(super) fn id_line(&self) -> Line {
        ("ledger ID", self.file.ledger_id.to_string())
    }

    /// The digest covers all of a list: its origin, sizes, quorum, names and keys.
    pub(super) fn list_line(&self, list: &MemberList) -> Line {
        ("member list", format!("epoch {}: {}", list.epoch, list.digest(self.file.suite)))
    }

    pub(super) fn list_json(&self, list: &MemberList) -> ListJson {
        let member = |member: &Member| MemberJson {
            bureau: member.number.0,
            code: member.code.clone(),
            cosigning_key: member.cosigning_key.to_string(),
            admission_key: STANDARD.encode(member.admission_key),
        };

        ListJson {
            epoch: list.epoch,
            digest: list.digest(self.file.suite).to_string(),
            q: list.q,
            members: list.members.iter().map(member).collect(),
        }
    }
}

/// Each member's code, and its cosigning key without the name.
pub(super) fn key_lines(list: &MemberList) -> impl Iterator<Item = Line> {
    list.members.iter().map(|Member { code, cosigning_key, .. }| {
        let key = cosigning_key.to_string();
        ("cosigning key", format!("{code} {}", key.split_once('+').map_or("", |(_, rest)| rest)))
    })
}

pub(super) fn quorum(list: &MemberList) -> String {
    format!("{} of {} members must sign", list.q, list.members.len())
}

/// Prints the values with which the result of a verification is compared.
pub(crate) fn show(path: &Path, output: OutputFormat) -> anyhow::Result<Exit> {
    let trusted = Trusted::read(path)?;
    let TrustFile { origin, suite, ledger_id, epochs, .. } = &trusted.file;

    let mut lines =
        vec![("ledger", format!("{origin}, suite {suite}")), trusted.id_line(), trusted.file_line()];

    for list in epochs {
        lines.extend([("", String::new()), trusted.list_line(list), ("quorum", quorum(list))]);
        lines.extend(key_lines(list));
        lines.extend(list.members.iter().map(|Member { code, admission_key, .. }| {
            ("admission key", format!("{code} {}", STANDARD.encode(admission_key)))
        }));
    }

    let json = TrustJson {
        origin,
        suite: suite.name(),
        ledger_id: ledger_id.to_string(),
        trust_file_sha256: trusted.sha256.to_string(),
        epochs: epochs.iter().map(|list| trusted.list_json(list)).collect(),
    };
    print_one(output, &lines, &json)?;
    Ok(Exit::Ok)
}
