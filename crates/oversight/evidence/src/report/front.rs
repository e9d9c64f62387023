//! The first page, for a reader who is no engineer: the result, the question, and a table of the records.

use std::io::{self, Write};

use muniment_core::answer::AnswerVerifier;
use muniment_core::terms::Field;
use muniment_core::v1::Question;
use muniment_core::verify::Proven;
use muniment_core::{BureauNumber, Verdict};
use muniment_reader::floor;

use super::bureaus::Directory;
use super::html::{Html, Table};
use super::{Verifier, fields, licence, names, record};
use crate::package::parties::values;
use crate::{MatchCounts, Package, Row, StampCounts, Stamping};

const COLUMNS: [(&str, &str); 7] = [
    ("编号", "No."),
    ("类型", "Kind"),
    ("所报时间", "Claimed time"),
    ("提交单位", "Submitter"),
    ("提供方 → 使用方", "Provider → consumer"),
    ("数据集或证照", "Data set or licence"),
    ("标记等", "Flags"),
];

pub(super) fn result(package: &Package) -> Html {
    match package.undecided() {
        None => Html::both(
            "核验通过：下列记录均在该账本中，入账后未被改动。",
            "Verified: the records below are in this ledger, unchanged since it accepted them.",
        ),
        Some(_) => Html::both(
            "无法完全判定：记录已通过核验，但部分时间戳无法核验或不予采信。",
            "Undecidable: the records are verified, but some time stamps are not.",
        ),
    }
}

/// The style sheet repeats it on every page.
pub(super) fn confidential_mark(package: &Package) -> Option<Html> {
    let count = package.confidential();
    let text = Html::both(
        format_args!("保密：本报告含有 {count} 条保密记录的内容。"),
        format_args!("CONFIDENTIAL. Confidential records whose content this report shows: {count}."),
    );
    (count > 0).then(|| text.within("p", "result confidential"))
}

pub(super) fn facts(
    package: &Package,
    directory: &Directory<'_>,
    verifier: Verifier<'_>,
) -> io::Result<Table> {
    let mut table = Table::default();
    let founding = package.roster.founding();
    match &package.answer {
        Some(answer) => {
            conditions(&mut table, answer.question(), directory)?;
            let counts = package.match_counts();
            table.row(
                "符合条件的记录",
                "Matches",
                matches(answer.question(), counts).within("div", "stacked"),
            );
            table.row("完整性", "Completeness", completeness(answer, counts.signed).within("div", "stacked"));
        }
        None => {
            let text = Html::both(
                "没有查询条件。记录由导出者自行挑选，无法证明没有遗漏。",
                "There is no question. The exporter chose the records, and nothing shows that none is left out.",
            );
            table.row("完整性", "Completeness", text.warning().within("div", "stacked"));
        }
    }

    table.row("记录", "Records", record_counts(package));
    table.row("时间戳", "Time stamps", stamp_counts(package));

    let limit = Html::both(
        "每条记录只是其提交单位的陈述；标记是账本按规则自动作出的提示，不是认定。监督单位可能已有本证据包未收录的结论，请向当事单位、审计或监督单位查询。",
        "Each record is only its submitter's statement. A flag is an automatic check, not a finding. A supervisor \
         may have decided in a case that this package lacks: ask the bureau concerned, an auditor or a supervisor.",
    );
    table.row("证明范围", "Limits", limit.within("div", "stacked"));
    remarks(&mut table, package);

    let compare =
        Html::both("请与成员单位提供的标识核对", "Compare it with the ID that a member bureau gives");
    let id = [Html::text(&founding.origin), Html::code(founding.ledger_id()), compare.within("small", "")];
    table.row("账本及其标识", "Ledger and its ID", Html::lines(id));
    verifier.add_to(&mut table);
    Ok(table)
}

fn conditions(table: &mut Table, question: &Question, directory: &Directory<'_>) -> io::Result<()> {
    let rule = if *question == Question::default() {
        Html::both("全部记录", "All records")
    } else {
        Html::both(
            "符合以下每一项的记录；一项有多个值的，符合其一即可。",
            "The records that meet each row below, by any of its values.",
        )
    };
    table.row("查询条件", "Question", rule.within("div", "stacked"));

    let Question { providers, consumers, data_sets, kinds, submitters, flags_any, .. } = question;
    let mut row = |(chinese, english), mut values: Vec<Html>| {
        // A question may name one bureau by each of its codes.
        values.dedup();
        if !values.is_empty() {
            table.row(chinese, english, Html::joined(values, "; "));
        }
    };

    let parties = |names: &[String]| names.iter().map(|name| directory.party(name)).collect();
    row(("提供方", "Providers"), parties(providers));
    row(("使用方", "Consumers"), parties(consumers));
    row(("数据集", "Data sets"), data_sets.iter().map(|code| directory.data_set(code)).collect());
    row(("记录类型", "Kinds"), kinds.iter().copied().map(names::kind).collect());
    row(
        ("提交单位", "Submitters"),
        submitters.iter().map(|bureau| directory.full(BureauNumber(*bureau))).collect(),
    );
    match *flags_any {
        u64::MAX => row(("标记", "Flags"), vec![Html::both("任一标记", "Any flag")]),
        bits => row(("标记", "Flags"), record::raised(Verdict(bits)).collect()),
    }

    let (providers, consumers, data_sets, kinds, submitters) = Default::default();
    let rest =
        Question { providers, consumers, data_sets, kinds, submitters, flags_any: 0, ..question.clone() };
    fields::add(table, fields::QUESTION, &rest)
}

fn matches(question: &Question, MatchCounts { matches, gained, lost, .. }: MatchCounts) -> Html {
    let mut lines = vec![Html::both(
        format_args!("按本证据包中的更正计，共 {matches} 条。"),
        format_args!("{matches}, with the corrections in this package."),
    )];

    lines.extend((gained + lost > 0).then(|| {
        Html::both(
            format_args!("其中 {gained} 条更正后才符合；另有 {lost} 条仅在更正前符合，不计在内。"),
            format_args!(
                "Included: {gained} only after correction. Left out: {lost} only before correction."
            ),
        )
    }));
    lines.extend((question.flags_any != 0).then(|| {
        Html::both(
            "标记以入账时为准，未按更正后的内容重新判定。",
            "Flags are those of the first values. Corrected values are not judged again here.",
        )
    }));
    Html::lines(lines)
}

fn completeness(answer: &AnswerVerifier, signed: usize) -> Html {
    let size = answer.checkpoint().checkpoint.body.size;
    let mut lines = vec![Html::both(
        format_args!(
            "法定数量的成员已签名确认：账本前 {size} 条记录中，按更正前的内容符合条件的共 {signed} 条，已全部列出。\
             此后的记录以及更正是否齐全，不在确认之内。"
        ),
        format_args!(
            "A quorum signed the matches by first values among the ledger's first {size} records: {signed}, all \
             listed. It did not sign later records, or that the corrections are complete."
        ),
    )];
    lines.extend(floor::may_lack_deleted(answer).map(|before| {
        let text = Html::both(
            "不包括此时间之前入账的报告。它们可能已在保存期满后删除，不能据此认为没有发生：",
            "Reports from before this time are not covered. They may have been deleted when their retention ended, so \
             this does not show that there were none:",
        );
        text.then(&Html::short_time(before)).warning()
    }));
    lines.extend(answer.question().misses_confidential().then(|| {
        Html::both(
            "按证照或主体标识查询时，不包括保密记录。",
            "Confidential records are not searched by licence or tag.",
        )
        .warning()
    }));
    Html::lines(lines)
}

fn count(count: usize, chinese: &str, english: &str) -> Html {
    Html::both(format_args!("{count} 条{chinese}"), format_args!("{count} {english}"))
}

fn record_counts(package: &Package) -> Html {
    let (all, withheld) = (package.case_records().count(), package.withheld());
    let mut counts = vec![Html::both(format_args!("共 {all} 条"), format_args!("{all} in all"))];
    counts.extend((withheld > 0).then(|| count(withheld, "未提供内容", "withheld").warning()));
    Html::joined(counts, "; ")
}

fn stamp_counts(package: &Package) -> Html {
    let StampCounts { verified, not_verified, not_stamped } = package.stamp_counts();
    let times = package.case_records().filter_map(|(_, row)| match package.stamps.get(&row.checkpoint)? {
        Stamping::Verified(stamp) => Some(stamp.time),
        _ => None,
    });
    let existed = times
        .max()
        .map(|time| Html::both("这些记录存在的时间不晚于", "These existed by").then(&Html::short_time(time)));

    let mut lines = vec![count(verified, "记录的时间戳已核验", "under a verified time stamp")];
    lines.extend(existed);
    lines.extend(
        (not_verified > 0).then(|| {
            count(not_verified, "记录的时间戳未核验", "under a token that is NOT VERIFIED").warning()
        }),
    );
    lines.extend((not_stamped > 0).then(|| count(not_stamped, "记录无时间戳", "not stamped").warning()));
    lines.extend(package.undecided().map(|fault| Html::text(fault).within("small", "")));
    Html::lines(lines)
}

/// What happened to the package on its way, and what else weakens it.
fn remarks(table: &mut Table, package: &Package) {
    let (unlisted, unverified) = (package.unlisted(), Html::both("未核验", "NOT VERIFIED").warning());
    let list = |names: &[String], all: usize| {
        let more = (all > names.len())
            .then(|| Html::both(format_args!("等 {all} 个"), format_args!("and others, {all} in all")));
        unverified.clone().then(&Html::joined(names.iter().map(Html::text).chain(more), "; "))
    };

    if !unlisted.signatures.is_empty() {
        table.row("另附的签名", "Detached signatures", list(&unlisted.signatures, 0));
    }
    if unlisted.other_count > 0 {
        table.row(
            "不属于证据包的文件",
            "Files that are no part of it",
            list(&unlisted.others, unlisted.other_count),
        );
    }

    if package.has_other_line_ends() {
        let text = Html::both(
            "复制时改变了文本的换行符。核验前已还原，内容未变。",
            "Copying changed the texts' line ends. They were restored for the check; the content is unchanged.",
        );
        table.row("传输", "Transfer", text.within("div", "stacked"));
    }

    if package.rests_on_old_keys {
        let text = Html::both(
            "部分证明依赖往期成员的密钥。事后取得这些密钥的人可以伪造证明，除非已核验的时间戳早于泄露。",
            "Some proofs rest on keys of a past epoch. Anyone who has since obtained them could forge a proof, \
             unless its verified time stamp is older than that.",
        );
        table.row("旧密钥", "Old keys", text.within("div", "stacked"));
    }
}

/// Starts the table of records. The meaning of its flags comes first, so that it is on the first page.
pub(super) fn begin_table(page: &mut impl Write, package: &Package, heading: &Html) -> io::Result<()> {
    let raised = Verdict(package.case_records().fold(0, |all, (_, row)| all | row.verdict.0));
    let legend = Html::lines(record::raised(raised)).within("div", "legend");
    let columns = COLUMNS.map(|(chinese, english)| Html::both(chinese, english).within("th", "stacked"));
    writeln!(
        page,
        "{heading}{legend}<table class=\"records\"><thead><tr>{}</tr></thead>",
        Html::joined(columns, "")
    )
}

/// A report's row has its corrected values. Its full text has the stated ones.
pub(super) fn table_row(
    (package, directory): (&Package, &Directory<'_>),
    row: &Row,
    proven: &Proven,
) -> io::Result<Html> {
    let in_effect = package.in_effect(proven).map_err(io::Error::other)?;
    let found = in_effect.as_ref();
    let verdict = proven.stub.verdict;

    let side = |field| Html::joined(values(found, field).iter().map(|name| directory.party(name)), ", ");
    let parties = match (side(Field::Provider), side(Field::Consumer)) {
        (provider, consumer) if consumer == Html::default() => provider,
        (provider, consumer) => Html::lines([provider, Html::joined([Html::default(), consumer], "→ ")]),
    };

    let corrected = row.corrected_by.last().map(|last| {
        let others = if row.corrected_by.len() > 1 { "…, " } else { "" };
        let (chinese, english) = if in_effect == proven.record {
            ("见更正", "corrected by")
        } else {
            ("已按更正列出，见更正", "as corrected by")
        };
        Html::both(format_args!("{chinese} {others}{last}"), format_args!("{english} {others}{last}"))
            .warning()
    });
    let remarks = ((verdict != Verdict::NONE).then(|| Html::text(verdict).warning()).into_iter())
        .chain(licence::of_use((package, directory), proven, found).as_ref().and_then(licence::remark))
        .chain(row.is_confidential.then(record::confidential))
        .chain(super::third_party::remark(package, directory, proven))
        .chain(corrected)
        .chain(super::follow_up::remarks(package, proven))
        .chain(record::doubt_of_correction(package, row, proven))
        .chain(record::consent(proven, found))
        .chain(row.is_withheld.then(|| Html::both("未提供内容", "withheld").warning()))
        .chain(record::why_listed(package, row));

    let data_sets = values(found, Field::DataSet).into_iter().map(|code| directory.data_set(&code));
    let licences = found.and_then(licence::number).map(Html::text);
    let object = Html::joined(data_sets.chain(licences), ", ");

    let cells = [
        Html::text(proven.index),
        record::title(proven, found).within("div", "stacked"),
        record::claimed_time(proven, found, Html::short_time),
        directory.states(row.submitter),
        parties,
        Html::joined(
            [object].into_iter().chain(licence::dates(proven).map(|dates| dates.within("div", ""))),
            "",
        ),
        Html::lines(remarks),
    ];
    Ok(Html::joined(cells.map(|cell| cell.within("td", "")), "").within("tr", ""))
}
