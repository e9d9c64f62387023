//! The report of a verification: a printable document in Chinese and English, without scripts or links.

mod bureaus;
mod fields;
mod follow_up;
mod front;
mod html;
mod licence;
mod names;
mod record;
mod summary;
mod third_party;

use std::io::{self, Write};

use muniment_core::UnixMillis;
use muniment_core::verify::Outcome;

use self::bureaus::Directory;
use self::html::{Html, Table};
use crate::{Fault, Package, Progress};

/// How every report starts.
pub const START: &str = "<!DOCTYPE html>\n<!-- A report of `muniment verify`. -->\n";
const STYLE: &str = include_str!("report/style.css");

/// Who verified, and when.
#[derive(Clone, Copy, Debug)]
pub struct Verifier<'a> {
    /// The program's name and version.
    pub program: &'a str,
    /// This machine's time.
    pub time: UnixMillis,
}

/// Writes the report of a verified package. Each receipt is read and verified again as it is written.
///
/// # Errors
/// If the page cannot be written, or a receipt has changed meanwhile.
pub fn write(
    page: &mut impl Write,
    package: &Package,
    verifier: Verifier<'_>,
    progress: &dyn Fn(Progress),
) -> io::Result<()> {
    let directory = Directory::new(package);
    let receipt = |leaf| package.receipt(leaf).map_err(io::Error::other);

    begin(page, front::result(package))?;
    if let Some(mark) = front::confidential_mark(package) {
        writeln!(page, "{mark}")?;
    }
    writeln!(page, "{}", front::facts(package, &directory, verifier)?)?;
    writeln!(page, "{}{}", heading("有关单位", "Bureaus concerned"), directory.concerned())?;
    if has_names(package) {
        let caveat = Html::both(
            "名称可能已被撤回或替换，以代码为准。",
            "A name may have been withdrawn or replaced; the code identifies its bearer.",
        );
        writeln!(page, "{}", caveat.within("small", ""))?;
    }

    let total = package.case_records().count();
    let step = |done| progress(Progress { phase: "writing the report", done, total: 2 * total });
    if total > 0 {
        front::begin_table(page, package, &heading("记录一览", "The records"))?;
        let (matches, added): (Vec<_>, Vec<_>) = package.case_records().partition(|(_, row)| row.is_match);
        for (done, (leaf, row)) in matches.into_iter().chain(added).enumerate() {
            step(done);
            writeln!(page, "{}", front::table_row((package, &directory), row, &receipt(leaf)?.0)?)?;
        }
        writeln!(page, "</table>")?;
    }

    write_basis(page, package, &directory, verifier)?;

    if total > 0 {
        let omitted =
            Html::both("未填写或为零的字段不列出。", "Fields that are empty or zero are not listed.");
        writeln!(page, "{}{}", heading("记录全文", "The records in full"), omitted.within("small", ""))?;
    }
    for (done, (leaf, row)) in package.case_records().enumerate() {
        step(total + done);
        writeln!(page, "{}", record::section((package, &directory), row, &receipt(leaf)?.0)?)?;
    }

    // Without a question, the exporter may have selected one of these for what else it says.
    let last_approvals = package.bureaus.agreements.iter().filter_map(|agreement| agreement.leaves.last());
    for leaf in last_approvals.filter(|leaf| package.answer.is_none() && package.records[leaf].is_name) {
        let section = record::section((package, &directory), &package.records[leaf], &receipt(*leaf)?.0)?;
        writeln!(page, "{section}")?;
    }
    end(page)
}

/// Writes what the result rests on, from a new page.
fn write_basis(
    page: &mut impl Write,
    package: &Package,
    directory: &Directory<'_>,
    verifier: Verifier<'_>,
) -> io::Result<()> {
    writeln!(page, "{}<ol>", Html::both("本报告不能证明", "What is not proven").within("h2", "appendix"))?;
    for (chinese, english) in summary::NOT_PROVEN {
        writeln!(page, "{}", Html::both(chinese, english).within("li", ""))?;
    }
    writeln!(
        page,
        "</ol>{}{}",
        heading("证据包与联署成员", "Package and cosigners"),
        summary::basis(package, directory)
    )?;

    if !package.stamps.is_empty() {
        let clocks = Html::both(
            "时间戳机构与各成员的时钟可能相差数分钟，因此时间戳可能略早于入账时间。",
            "The authority's clock may differ from the members' by minutes, so a stamp may slightly precede acceptance.",
        );
        writeln!(
            page,
            "{}{}{}",
            heading("时间戳", "Time stamps"),
            clocks.within("small", ""),
            summary::stamps(package, verifier.time)
        )?;
    }

    if has_names(package) {
        let meaning = Html::both(
            "单位名称均由过半数成员提交。数据集名称出自其提供方所属单位发布的目录。",
            "More than half of the members submitted each name of a bureau or a party. A data set's title is from \
             the catalogue entry of its provider's bureau.",
        );
        let heading = heading("名称的依据", "Sources of the names");
        writeln!(page, "{heading}{}{}", meaning.within("small", ""), directory.sources())?;
    }
    Ok(())
}

/// Writes the report of a package that failed a check. It shows nothing from the package as true.
pub fn write_failure(page: &mut impl Write, fault: &Fault, verifier: Verifier<'_>) -> io::Result<()> {
    let result = match fault.outcome {
        Outcome::Malformed => Html::both(
            "核验未通过：证据包格式错误，或在传输中损坏。",
            "NOT VERIFIED: the package is malformed, or was damaged in transfer.",
        ),
        Outcome::Undecidable => Html::both(
            "核验未通过：凭所提供的账本标识、CA 证书和本程序版本无法判定。",
            "NOT VERIFIED: it cannot be decided with this ledger ID, these CAs and this program.",
        ),
        _ => Html::both(
            "核验未通过：证据包已被改动，或含有无效的证明。",
            "NOT VERIFIED: the package has been altered, or has an invalid proof.",
        ),
    };

    let mut table = Table::default();
    table.row("原因", "Reason", Html::text(fault));
    let remedy = Html::both(
        "请核对账本标识，并请提供方以 zip 文件重新发送。本结果不表明是谁、因何造成差异。",
        "Check the ledger ID, and ask for the package again as a zip file. This result does not show who or what \
         caused the difference.",
    );
    table.row("下一步", "What to do", remedy.within("div", "stacked"));
    verifier.add_to(&mut table);

    begin(page, result)?;
    writeln!(page, "{table}")?;
    end(page)
}

impl Verifier<'_> {
    fn add_to(self, table: &mut Table) {
        table.row(
            "核验程序及时间",
            "Checked by",
            Html::text(format_args!("{},", self.program)).then(&Html::time(self.time)),
        );
    }
}

fn begin(page: &mut impl Write, result: Html) -> io::Result<()> {
    writeln!(
        page,
        "{START}<html lang=\"zh-Hans\"><head><meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>证据核验报告 Evidence verification report</title>\n<style>\n{STYLE}</style></head><body>\n{}\n{}",
        Html::both("证据核验报告", "Evidence verification report").within("h1", ""),
        result.within("p", "result"),
    )
}

fn end(page: &mut impl Write) -> io::Result<()> {
    writeln!(page, "{}\n</body></html>", Html::both("报告结束。", "End of the report.").within("p", ""))
}

fn has_names(package: &Package) -> bool {
    let has_titles = !package.bureaus.titles.is_empty() || !package.catalogue.titles.is_empty();
    has_titles || !package.bureaus.agreements.is_empty()
}

fn heading(chinese: &str, english: &str) -> Html {
    Html::both(chinese, english).within("h2", "")
}
