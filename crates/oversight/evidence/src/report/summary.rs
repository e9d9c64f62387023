//! The parts of the appendix that concern the whole package.

use muniment_core::UnixMillis;

use super::bureaus::Directory;
use super::html::{Html, Table};
use super::record;
use crate::{Package, Stamping};

/// What a verified package does not show.
pub(super) const NOT_PROVEN: [(&str, &str); 7] = [
    (
        "记录的内容属实。每条记录及其所报发生时间，只是提交单位的陈述。",
        "That the records are true. Each, with its claimed time, is only its submitter's statement.",
    ),
    (
        "所有事件都已上报。未上报的事件不在账本中。",
        "That all events were reported. The ledger lacks any that were not.",
    ),
    (
        "对方的报告、申请、授权、授权变更、更正、答复和案件已全部附上。账本中可能还有其他或更晚的相关记录。",
        "That the added reports, applications, grants, changes, corrections, replies and cases are complete. The \
         ledger may have others, and later ones.",
    ),
    (
        "答复或结案具有效力。只有当事单位的最新答复有效，且仅针对其所见的记录内容；监督单位若是当事方或已无监督职责，其结论只是主张。",
        "That a reply or a closing counts. Only the latest reply of the bureau concerned does, and not for a later \
         correction. A closing is only a claim if its supervisor is a party, or had lost its role.",
    ),
    (
        "没有标记的行为合规。账本只检查各记录下列出的标记；有关账本治理的记录可能只是尚未生效的提案。",
        "That an action without flags was lawful. Only the listed flags were checked. A record about the ledger's \
         own governance may be a proposal that never took effect.",
    ),
    (
        "成员的密钥未曾泄露。已核验的时间戳只表明联署在该时间之前完成；入账时间和联署时间来自成员自己的时钟。",
        "That no member's key was stolen. A verified time stamp shows only that the cosignatures existed by its \
         time. The times of acceptance and cosigning come from the members' own clocks.",
    ),
    (
        "时间戳机构的证书未被吊销。核验不查询吊销状态。",
        "That the time-stamp authority's certificate was not revoked. Revocation is not checked.",
    ),
];

/// The package's identity, and the members whose keys its proofs rest on.
pub(super) fn basis(package: &Package, directory: &Directory<'_>) -> Table {
    let mut table = Table::default();
    let founding = package.roster.founding();
    table.row("MANIFEST 摘要", "Digest of MANIFEST", Html::code(package.digest()));
    table.row("杂凑算法", "Hash suite", Html::text(founding.suite));
    if let Some(answer) = &package.answer {
        table.row(
            "查询结果签署单位",
            "Signers of the answer",
            Html::joined(answer.signers().map(Html::text), ", "),
        );
    }

    for list in package.roster.lists() {
        let (epoch, from, q) = (list.epoch, list.from, list.q);
        let members = Html::joined(list.members.iter().map(|member| directory.full(member.number)), "、");
        let quorum = Html::both(
            format_args!("自账本规模 {from} 起，须 {q} 家联署"),
            format_args!("From tree size {from}, {q} must cosign"),
        );
        let lines = [members, quorum, Html::code(list.digest(founding.suite))];
        table.row(&format!("第 {epoch} 期"), &format!("Epoch {epoch}"), Html::lines(lines));
    }
    table
}

/// `now` only decides whether a certificate is said to have expired.
pub(super) fn stamps(package: &Package, now: UnixMillis) -> Table {
    let mut table = Table::default();
    for (size, stamping) in &package.stamps {
        let mut lines = vec![record::stamp(Some(stamping))];
        match stamping {
            Stamping::Verified(stamp) => lines.extend([
                Html::both("机构", "Authority:").then(&Html::text(&stamp.authority)),
                validity(stamp.valid_until, now),
                Html::both("策略", "Policy:")
                    .then(&Html::text(format_args!("{};", stamp.policy)))
                    .then(&Html::both("序列号", "Serial number:"))
                    .then(&Html::code(&stamp.serial)),
                Html::text(format_args!("CA: {}", stamp.ca)),
                Html::code(format_args!("SHA-256 {}", stamp.ca_sha256)),
            ]),
            Stamping::Refused(fault) => lines.push(Html::text(fault)),
            Stamping::NotVerified | Stamping::Opaque => {}
        }
        table.row(&format!("前 {size} 条记录"), &format!("First {size} records"), Html::lines(lines));
    }
    table
}

fn validity(until: UnixMillis, now: UnixMillis) -> Html {
    let label = if until < now {
        Html::both("证书在加盖时有效，现已过期：", "Its certificate was valid then, but has expired:")
            .warning()
    } else {
        Html::both("证书有效期至", "Its certificate is valid until")
    };
    label.then(&Html::short_time(until))
}
