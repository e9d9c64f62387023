//! The report of a verification: one printable page in Chinese and English, without scripts or links.

mod fields;
mod html;
mod names;
mod record;
mod summary;

use std::io::{self, Write};

use muniment_core::UnixMillis;
use muniment_core::verify::Outcome;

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
) -> anyhow::Result<()> {
    let result = match package.undecided() {
        None => Html::both(
            "核验通过：下列记录均在该账本中，入账后未被改动。",
            "Verified: the records below are in this ledger, unchanged since it accepted them.",
        ),
        Some(_) => Html::both(
            "无法完全判定：记录已通过核验，但部分时间戳无法核验。",
            "Undecidable: the records are verified, but some time stamps could not be.",
        ),
    };
    begin(page, result, summary::overview(package), verifier)?;
    writeln!(page, "{}{}", heading("查询", "Question"), summary::question(package)?)?;
    writeln!(page, "{}<ol>", heading("本报告不能证明", "What is not proven"))?;
    for (chinese, english) in summary::NOT_PROVEN {
        writeln!(page, "{}", Html::both(chinese, english).within("li", ""))?;
    }
    writeln!(page, "</ol>{}{}", heading("联署成员", "Cosigning members"), summary::members(package))?;
    if !package.stamps.is_empty() {
        let meaning = Html::both(
            "已核验的时间戳证明，其覆盖的记录在该时间已经存在。",
            "A verified time stamp proves that the records under it existed by its time.",
        );
        writeln!(page, "{}{}", heading("时间戳", "Time stamps"), meaning.within("small", ""))?;
        writeln!(page, "{}", summary::stamps(package))?;
    }
    if !package.records.is_empty() {
        let omitted =
            Html::both("未填写或为零的字段不列出。", "Fields that are empty or zero are not listed.");
        writeln!(page, "{}{}", heading("记录", "Records"), omitted.within("small", ""))?;
    }
    for (done, (leaf, row)) in package.records.iter().enumerate() {
        progress(Progress { phase: "writing the report", done, total: package.records.len() });
        writeln!(page, "{}", record::section(package, row, &package.receipt(*leaf)?.0)?)?;
    }
    Ok(end(page)?)
}

/// Writes the report of a package that failed a check. It shows nothing from the package as true.
///
/// # Errors
/// If the page cannot be written.
pub fn write_failure(page: &mut impl Write, fault: &Fault, verifier: Verifier<'_>) -> io::Result<()> {
    let result = match fault.outcome {
        Outcome::Malformed => {
            Html::both("核验未通过：证据包格式错误。", "NOT VERIFIED: the package is malformed.")
        }
        Outcome::Undecidable => Html::both(
            "核验未通过：凭所提供的账本标识、CA 证书和本程序版本无法判定。",
            "NOT VERIFIED: it cannot be decided with this ledger ID, these CAs and this program.",
        ),
        _ => Html::both("核验未通过：证据包已被改动。", "NOT VERIFIED: the package has been altered."),
    };
    let mut table = Table::default();
    table.row("原因", "Reason", Html::text(fault));
    begin(page, result, table, verifier)?;
    end(page)
}

fn begin(page: &mut impl Write, result: Html, mut table: Table, verifier: Verifier<'_>) -> io::Result<()> {
    table.row("核验程序", "Checked by", Html::text(verifier.program));
    table.row("核验时间", "Checked at", Html::time(verifier.time));
    writeln!(
        page,
        "{START}<html lang=\"zh-Hans\"><head><meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>证据核验报告 Evidence verification report</title>\n<style>\n{STYLE}</style></head><body>\n{}\n{}\n{table}",
        Html::both("证据核验报告", "Evidence verification report").within("h1", ""),
        result.within("p", "result"),
    )
}

fn end(page: &mut impl Write) -> io::Result<()> {
    writeln!(page, "{}\n</body></html>", Html::both("报告结束。", "End of the report.").within("p", ""))
}

fn heading(chinese: &str, english: &str) -> Html {
    Html::both(chinese, english).within("h2", "")
}
