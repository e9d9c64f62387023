//! The replies and cases beside a record. Each is shown as its submitter's statement.

use std::collections::BTreeMap;

use muniment_core::follow_up::{Answer, FindingType};
use muniment_core::verify::Proven;
use muniment_core::{LeafIndex, Verdict, v1};

use super::bureaus::Directory;
use super::fields;
use super::html::{Html, Table};
use crate::Package;
use crate::package::follow_up::Stated;

/// How many of each bureau's latest replies, and of its cases and closings, stand beside one record.
const SHOWN_MAX: usize = 6;
/// How much of a text is repeated there. Its own record has all of it.
const EXCERPT_CHARS: usize = 200;

type About<'a> = Vec<(LeafIndex, &'a Stated)>;

/// A record's replies, and its cases with their closings.
fn about<'a>(package: &'a Package, proven: &Proven) -> (About<'a>, About<'a>) {
    let all = package.follow_up.about(proven.index, &proven.stub);
    all.into_iter().partition(|(_, stated)| matches!(stated, Stated::Reply(..)))
}

/// Each bureau's latest ones, so that none can displace another's.
fn latest<'a>(package: &Package, all: &About<'a>, count: usize) -> About<'a> {
    let mut counts = BTreeMap::new();
    let is_kept = |(leaf, _): &(LeafIndex, &Stated)| {
        let seen = counts.entry(package.records[leaf].submitter).or_insert(0);
        *seen += 1;
        *seen <= count
    };
    let mut kept: About<'a> = all.iter().rev().copied().filter(is_kept).collect();
    kept.reverse();
    kept
}

/// Adds the rows of a record's section. The exporter may have left a reply out, so none is "unanswered".
pub(super) fn add(table: &mut Table, (package, directory): (&Package, &Directory<'_>), proven: &Proven) {
    let (replies, cases) = about(package, proven);
    let lines = |all: &About<'_>| {
        let shown = latest(package, all, SHOWN_MAX);
        let earlier = all.len() - shown.len();
        let more = (earlier > 0).then(|| {
            Html::both(format_args!("另有 {earlier} 条更早的记录"), format_args!("{earlier} earlier ones"))
        });

        let line = |(leaf, stated): &(LeafIndex, &Stated)| {
            let (what, text) = in_words(stated, directory);
            let mut excerpt: String = text.chars().take(EXCERPT_CHARS).collect();
            excerpt.extend((excerpt.len() < text.len()).then_some('…'));

            let who = fields::record(leaf.0).then(&directory.states(package.records[leaf].submitter));
            let case = match stated {
                Stated::Reply(_, case) if package.follow_up.is_case(*case) => Some(Html::both(
                    format_args!("（答复案件 {case}）"),
                    format_args!("(in reply to case {case})"),
                )),
                _ => None,
            };

            let corrections = &package.records[&proven.index].corrected_by;
            let uncovered = corrections
                .iter()
                .find(|correction| !package.follow_up.covers(*leaf, **correction))
                .map(|correction| {
                    Html::both(
                        format_args!("不涉及更正 {correction}"),
                        format_args!("It does not cover correction {correction}"),
                    )
                    .warning()
                });
            Html::joined([who, what.warning()].into_iter().chain(case).chain(uncovered), " ")
                .then(&Html::text(excerpt).within("q", ""))
                .within("div", "stated")
        };
        Html::joined(more.into_iter().chain(shown.iter().map(line)), "")
    };

    if !replies.is_empty() {
        table.row("答复", "Replies", lines(&replies));
    } else if proven.stub.verdict != Verdict::NONE
        || !cases.is_empty()
        || package.follow_up.is_case(proven.index)
    {
        // A package does not show which reports are one exchange, so a reply stands only beside those that it names.
        let none = Html::both(
            "证据包中没有答复指明此记录；另见同一次交换的其他报告（如有）",
            "no reply in this package names this record; see also any other report of its exchange",
        );
        table.row("答复", "Replies", none);
    }
    if !cases.is_empty() {
        table.row("案件", "Cases", lines(&cases));
    }
}

/// Points to each bureau's last reply and case, for the table of records. A reply for all is only the
/// fallback of a flagged record.
pub(super) fn remarks(package: &Package, proven: &Proven) -> impl Iterator<Item = Html> {
    let (mut replies, cases) = about(package, proven);
    let is_named =
        |(_, stated): &(LeafIndex, &Stated)| matches!(stated, Stated::Reply(note, _) if !note.is_for_all);
    if proven.stub.verdict == Verdict::NONE || replies.iter().any(is_named) {
        replies.retain(is_named);
    }

    let see = |all: &About<'_>, chinese, english| {
        let leaves =
            Vec::from_iter(latest(package, all, 1).iter().map(|(leaf, _)| leaf.to_string())).join(", ");
        (!all.is_empty()).then(|| {
            Html::both(format_args!("见{chinese} {leaves}"), format_args!("see {english} {leaves}")).warning()
        })
    };
    see(&replies, "答复", "reply").into_iter().chain(see(&cases, "案件记录", "case record"))
}

fn in_words<'a>(stated: &'a Stated, directory: &Directory<'_>) -> (Html, &'a str) {
    match stated {
        Stated::Reply(note, _) => {
            let (chinese, english) = match note.answer {
                Answer::Accept => ("承认", "it accepts"),
                Answer::Explain => ("说明", "it explains"),
                Answer::Deny => ("否认", "it denies"),
            };
            let (kind, label) = (chinese_name(note.kind), note.kind.label());
            let what = if note.is_for_all {
                Html::both(
                    format_args!("对其尚未答复的“{kind}”（如有）一并{chinese}"),
                    format_args!("{english} any unanswered {label} that concerns it"),
                )
            } else {
                Html::both(format_args!("{chinese}“{kind}”"), format_args!("{english} {label}"))
            };
            (what, &note.text)
        }
        Stated::Case(ground, _) => {
            let (kind, label) = (chinese_name(ground.kind), ground.kind.label());
            let what = Html::both(
                format_args!("就“{kind}”立案，针对"),
                format_args!("it opens a case of {label} against"),
            );
            let due = Html::both("答复期限", "reply due by").then(&Html::short_time(ground.answer_by));
            (what.then(&directory.full(ground.bureau)).then(&due), &ground.text)
        }
        Stated::Closing(case, result, text) => {
            let (chinese, english) = match result {
                v1::Result::Upheld => ("成立", "upheld"),
                v1::Result::PartlyUpheld => ("部分成立", "partly upheld"),
                v1::Result::Dismissed | v1::Result::Unspecified => ("不成立", "dismissed"),
            };
            (
                Html::both(format_args!("案件 {case} {chinese}"), format_args!("case {case} is {english}")),
                text,
            )
        }
    }
}

const fn chinese_name(kind: FindingType) -> &'static str {
    [
        "超出授权使用",
        "越权尝试被拒绝",
        "超出配额使用",
        "使用已失效或未获同意的证照、数据集",
        "缺少报告",
        "双方报告不一致",
        "报告瑕疵",
    ][kind as usize]
}
