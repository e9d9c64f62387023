//! One record's part of the page.

use std::io;

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::verify::Proven;
use muniment_core::{Flag, Judged, Kind, LeafIndex, UnixMillis, Verdict};
use muniment_reader::act::{Act, Consent};

use super::bureaus::Directory;
use super::html::{Html, Table};
use super::{fields, follow_up, licence, names, third_party};
use crate::{Package, Row, Stamping};

pub(super) fn section(
    (package, directory): (&Package, &Directory<'_>),
    row: &Row,
    proven: &Proven,
) -> io::Result<String> {
    let in_effect = package.in_effect(proven).map_err(io::Error::other)?;
    let mut heading =
        fields::record(proven.index.0).then(&Html::text("·")).then(&title(proven, in_effect.as_ref()));
    if let Some(why) = why_listed(package, row) {
        heading = heading.then(&why.within("small", ""));
    }

    if row.is_confidential {
        heading = heading.then(&confidential().within("small", ""));
    }

    let mut table = Table::default();
    table.row("提交单位", "Submitter", directory.states(row.submitter));
    if let Some(remark) = third_party::remark(package, directory, proven) {
        table.row("提交单位的身份", "Its role", remark);
    }
    table.row("所报发生时间", "Claimed time", claimed_time(proven, proven.record.as_ref(), Html::time));
    table.row("入账时间", "Accepted", Html::time(proven.stub.accepted_at));

    let signers = proven.cosigned.times.iter().filter_map(|(bureau, _)| proven.members.by_number(*bureau));
    let signers = Html::text(signers.map(|member| &*member.code).collect::<Vec<_>>().join(", "));
    let signers = signers.then(&Html::both("· 不晚于", "no later than"));
    table.row("联署", "Cosigned", signers.then(&Html::time(proven.existed.no_later_than())));

    table.row("时间戳", "Time stamp", stamp(package.stamps.get(&row.checkpoint)));
    table.row("标记", "Flags", flags(proven));
    if let Some(used) = licence::of_use((package, directory), proven, in_effect.as_ref()) {
        licence::add(&mut table, &used);
    }

    if !row.corrected_by.is_empty() {
        let corrections = row.corrected_by.iter().map(|leaf| fields::record(leaf.0).warning());
        table.row("已被更正，见", "Corrected by", Html::lines(corrections));
    }
    if let Some(doubt) = doubt_of_correction(package, row, proven) {
        table.row("效力", "Effect", doubt.warning());
    }
    follow_up::add(&mut table, (package, directory), proven);

    if let Some(record) = proven.record.clone() {
        fields::add(&mut table, fields::RECORD, &without_header(record))?;
        add_corrected(&mut table, proven, in_effect)?;
    } else if proven.body_withheld {
        table.row(
            "内容",
            "Content",
            Html::both("未提供，仅以上各项得到证明", "Withheld: only the above is proven").warning(),
        );
    }
    Ok(format!("<section>{}{table}</section>", heading.within("h3", "")))
}

pub(super) fn confidential() -> Html {
    Html::both("保密", "Confidential").warning()
}

/// Why a package with a question has a record, unless it simply matches.
pub(super) fn why_listed(package: &Package, row: &Row) -> Option<Html> {
    package.answer.as_ref()?;

    match (row.is_in_answer, row.is_match) {
        (true, true) => None,
        (false, true) => Some(Html::both("更正后符合条件", "matches after correction")),
        (true, false) => Some(Html::both("仅更正前符合条件", "matched only before correction")),
        (false, false) => Some(Html::both("附加", "added")),
    }
}

/// A record without the fields that have their own rows, or are the same in all records.
fn without_header(record: Record) -> Record {
    Record { schema_version: 0, ledger_id: Vec::new(), submitter: 0, occurred_at: None, ..record }
}

/// Adds a row for each value that corrections have changed, so that no reader has to follow their chain.
fn add_corrected(table: &mut Table, proven: &Proven, in_effect: Option<Record>) -> io::Result<()> {
    let Some((stated, current)) = proven.record.clone().zip(in_effect) else { return Ok(()) };

    if current.occurred_at != stated.occurred_at {
        let time = claimed_time(proven, Some(&current), Html::time);
        table.row("更正后的所报发生时间", "Claimed time, as corrected", time.warning());
    }
    fields::add_changed(table, &without_header(stated), &without_header(current))
}

/// The time that one version of a record claims.
pub(super) fn claimed_time(proven: &Proven, version: Option<&Record>, shown: fn(UnixMillis) -> Html) -> Html {
    let claimed = version.and_then(|record| record.occurred_at);
    let from = shown(claimed.map_or(proven.stub.occurred_at, |time| UnixMillis(time.from_ms)));

    match claimed {
        _ if !proven.stub.imprecise => from,
        Some(time) => from.then(&Html::text("–")).then(&shown(time.end())),
        None => from.then(&Html::both("或之后", "or later")),
    }
}

/// A time is shown only if its token is verified.
pub(super) fn stamp(stamping: Option<&Stamping>) -> Html {
    match stamping {
        Some(Stamping::Verified(stamp)) => {
            let accuracy =
                stamp.accuracy_ms.map(|ms| Html::text(format_args!("± {ms} ms"))).unwrap_or_default();
            Html::time(stamp.time).then(&accuracy).then(&Html::both("已核验", "verified"))
        }
        Some(Stamping::NotVerified) => {
            Html::both("未核验：未提供时间戳机构的 CA 证书", "NOT VERIFIED: the authority's CA was not given")
                .warning()
        }
        Some(Stamping::Opaque) => {
            Html::both("未核验：须用时间戳机构的工具核验", "NOT VERIFIED: it needs the authority's own tools")
                .warning()
        }
        Some(Stamping::Refused(_)) => {
            Html::both("不予采信：不能证明任何时间", "NOT ACCEPTED: it proves no time").warning()
        }
        None => Html::both("无时间戳", "Not stamped").warning(),
    }
}

/// A record's kind, unless a reader would then take a refusal or a check for a use, or the end of a suspension for
/// another.
pub(super) fn title(proven: &Proven, in_effect: Option<&Record>) -> Html {
    match in_effect.and_then(|record| Act::of(&proven.stub, record)) {
        Some(Act::Refused) => Html::both("访问被拒绝", "Access refused"),
        Some(Act::Failed) => Html::both("访问失败", "Access failed"),
        Some(Act::Checked) => Html::both("证照核验", "Licence checked"),
        Some(Act::Resumed) => Html::both("证照恢复", "Licence resumed"),
        Some(Act::Accessed | Act::Delivered | Act::Relied | Act::Suspended) | None => {
            names::kind(proven.stub.kind.into())
        }
    }
}

pub(super) fn consent(proven: &Proven, in_effect: Option<&Record>) -> Option<Html> {
    let (chinese, english) = Consent::of(&proven.stub, proven.record.as_ref()?, in_effect?)?.in_words();
    Some(Html::both(chinese, english))
}

/// Each raised flag. An unknown bit is shown by its number.
pub(super) fn raised(verdict: Verdict) -> impl Iterator<Item = Html> {
    verdict.bits().map(move |bit| {
        let known = verdict.flags().find(|flag| flag.bit() == bit);
        known.map_or_else(
            || Html::both(format_args!("未知标记 {bit}"), format_args!("Unknown flag {bit}")),
            names::flag,
        )
    })
}

/// Also says which flags were checked, because their absence could otherwise be read as compliance.
fn flags(proven: &Proven) -> Html {
    let mut lines: Vec<Html> = raised(proven.stub.verdict).collect();
    if lines.is_empty() {
        lines.push(Html::both("无", "None"));
    }

    let judged = Judged::of_leaf(&proven.stub, proven.record.as_ref()).map(|judged| judged.flags);
    let checked = judged.filter(|flags| *flags != Verdict::NONE);
    lines.extend(
        checked.map(|flags| Html::both("已检查", "Checked:").then(&Html::text(flags)).within("small", "")),
    );

    if proven.stub.kind == Kind::LicenceUsed.number() && !proven.stub.verdict.has(Flag::L01) {
        lines.push(Html::both(
            "这不能证明证照真实：从未签发的证照同样没有 L01 标记",
            "This does not prove the licence genuine: one that was never issued gets no L01 either",
        ));
    }
    Html::lines(lines)
}

/// The ledger accepts a correction of any leaf from any bureau.
pub(super) fn doubt_of_correction(package: &Package, row: &Row, proven: &Proven) -> Option<Html> {
    let Body::Corrected(corrected) = proven.record.as_ref()?.body.as_ref()? else { return None };
    let leaf = LeafIndex(corrected.target?.index);
    match package.records.get(&leaf) {
        Some(target) if leaf < proven.index && target.submitter == row.submitter => None,
        None if leaf < proven.index => Some(Html::both(
            "未知：所涉记录不在证据包中，更正仅对本单位的记录有效",
            "Unknown: the package lacks the target, and a bureau can correct only its own records",
        )),
        _ => Some(Html::both(
            "无效：所涉记录不是该单位此前提交的记录",
            "None: the target is not an earlier record of this bureau",
        )),
    }
}
