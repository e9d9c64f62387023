//! The parts of the page that concern the whole package.

use muniment_core::answer::AnswerVerifier;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Verdict};

use super::html::{Html, Table};
use super::{fields, names, record};
use crate::{Package, StampCounts, Stamping};

/// What a verified package does not show.
pub(super) const NOT_PROVEN: [(&str, &str); 6] = [
    (
        "记录的内容属实。每条记录及其所报发生时间，只是提交单位的陈述。",
        "That the records are true. Each, with its claimed time, is only its submitter's statement.",
    ),
    (
        "所有事件都已上报。未上报的事件不在账本中。",
        "That all events were reported. The ledger lacks any that were not.",
    ),
    (
        "授权、授权变更和更正已全部附上。账本中可能还有其他相关记录。",
        "That the added grants, their changes and the corrections are complete. The ledger may have others.",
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

pub(super) fn overview(package: &Package) -> Table {
    let (mut table, founding) = (Table::default(), package.roster.founding());
    table.row("账本", "Ledger", Html::text(format_args!("{} ({})", founding.origin, founding.suite)));
    let compare =
        Html::both("请与成员单位提供的标识核对", "Compare it with the ID that a member bureau gives");
    table.row(
        "账本标识",
        "Ledger ID",
        Html::lines([Html::code(founding.ledger_id()), compare.within("small", "")]),
    );
    table.row("MANIFEST 摘要", "Digest of MANIFEST", Html::code(package.digest()));
    let count = |count: usize, chinese: &str, english: &str| {
        Html::both(format_args!("{count} 条{chinese}"), format_args!("{count} {english}"))
    };
    let (all, withheld) = (package.records.len(), package.withheld());
    let mut records = vec![Html::both(format_args!("共 {all} 条"), format_args!("{all} in all"))];
    records.extend(
        package.answer.as_ref().map(|_| count(package.matches(), "符合查询条件", "matching the question")),
    );
    records.extend((withheld > 0).then(|| count(withheld, "未提供内容", "withheld").warning()));
    table.row("记录", "Records", Html::lines(records));
    let StampCounts { verified, not_verified, not_stamped } = package.stamp_counts();
    let mut stamps = vec![count(verified, "记录的时间戳已核验", "under a verified time stamp")];
    stamps.extend(
        (not_verified > 0).then(|| {
            count(not_verified, "记录的时间戳未核验", "under a token that is NOT VERIFIED").warning()
        }),
    );
    stamps.extend((not_stamped > 0).then(|| count(not_stamped, "记录无时间戳", "not stamped").warning()));
    table.row("时间戳", "Time stamps", Html::lines(stamps));
    if !package.signatures().is_empty() {
        let unverified = Html::both("未核验", "NOT VERIFIED").warning();
        let files = package.signatures().iter().map(|name| Html::text(name).then(&unverified));
        table.row("另附的签名", "Detached signatures", Html::lines(files));
    }
    if package.rests_on_old_keys {
        let text = Html::both(
            "部分证明依赖往期成员的密钥。事后取得这些密钥的人可以伪造证明，除非已核验的时间戳早于泄露。",
            "Some proofs rest on keys of a past epoch. Anyone who has since obtained them could forge a proof, \
             unless its verified time stamp is older than that.",
        );
        table.row("旧密钥", "Old keys", text.within("div", "stacked"));
    }
    table
}

pub(super) fn question(package: &Package) -> anyhow::Result<Table> {
    let mut table = Table::default();
    let Some(answer) = &package.answer else {
        let text = Html::both(
            "没有查询条件。记录由导出者自行挑选，无法证明没有遗漏。",
            "There is no question. The exporter chose the records, and nothing shows that none is left out.",
        );
        table.row("完整性", "Completeness", text.warning().within("div", "stacked"));
        return Ok(table);
    };
    conditions(&mut table, answer)?;
    let (size, signers) =
        (answer.checkpoint().checkpoint.body.size, answer.signers().collect::<Vec<_>>().join(", "));
    let mut lines = vec![Html::both(
        format_args!(
            "账本前 {size} 条记录中，符合条件的已全部列出，此后的记录不在其内。签署单位：{signers}。"
        ),
        format_args!(
            "Every match among the ledger's first {size} records is listed; later ones are not covered. Signed by {signers}."
        ),
    )];
    lines.extend(answer.question().misses_confidential().then(|| {
        Html::both(
            "按证照或主体标识查询时，不包括保密记录。",
            "Confidential records are not searched by licence or tag.",
        )
        .warning()
    }));
    table.row("完整性", "Completeness", Html::lines(lines).within("div", "stacked"));
    Ok(table)
}

fn conditions(table: &mut Table, answer: &AnswerVerifier) -> anyhow::Result<()> {
    let question = answer.question();
    let rule = if *question == Question::default() {
        Html::both("全部记录", "All records")
    } else {
        Html::both(
            "须满足以下每一项；一项有多个值的，满足其一即可。",
            "A match meets each row below, by any of its values.",
        )
    };
    table.row("条件", "Conditions", rule.within("div", "stacked"));
    let rest = Question { flags_any: 0, kinds: Vec::new(), submitters: Vec::new(), ..question.clone() };
    fields::add(table, fields::QUESTION, &rest)?;
    match question.flags_any {
        0 => {}
        u64::MAX => table.row("标记", "Flags", Html::both("任一标记", "Any flag")),
        bits => table.row("标记", "Flags", Html::lines(record::raised(Verdict(bits)))),
    }
    if !question.kinds.is_empty() {
        table.row("记录类型", "Kinds", Html::lines(question.kinds.iter().copied().map(names::kind)));
    }
    let bureau = |number: &u32| match answer.checkpoint().members.by_number(BureauNumber(*number)) {
        Some(member) => Html::text(&member.code),
        None => Html::text(format_args!("bureau {number}")),
    };
    if !question.submitters.is_empty() {
        table.row("提交单位", "Submitters", Html::lines(question.submitters.iter().map(bureau)));
    }
    Ok(())
}

pub(super) fn members(package: &Package) -> Table {
    let (mut table, suite) = (Table::default(), package.roster.founding().suite);
    for list in package.roster.lists() {
        let (epoch, from, q) = (list.epoch, list.from, list.q);
        let codes = list.members.iter().map(|member| &*member.code).collect::<Vec<_>>().join(", ");
        let quorum = Html::both(
            format_args!("自账本规模 {from} 起，须 {q} 家联署"),
            format_args!("From tree size {from}, {q} must cosign"),
        );
        let lines = [Html::text(codes), quorum, Html::code(list.digest(suite))];
        table.row(&format!("第 {epoch} 期"), &format!("Epoch {epoch}"), Html::lines(lines));
    }
    table
}

pub(super) fn stamps(package: &Package) -> Table {
    let mut table = Table::default();
    for (size, stamping) in &package.stamps {
        let mut lines = vec![record::stamp(Some(stamping))];
        if let Stamping::Verified(stamp) = stamping {
            lines.extend([
                Html::both("机构", "Authority:").then(&Html::text(&stamp.authority)),
                Html::both("序列号", "Serial number:").then(&Html::code(&stamp.serial)),
                Html::text(format_args!("CA: {}", stamp.ca)),
                Html::code(format_args!("SHA-256 {}", stamp.ca_sha256)),
            ]);
        }
        table.row(&format!("前 {size} 条记录"), &format!("First {size} records"), Html::lines(lines));
    }
    table
}
