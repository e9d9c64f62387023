//! The comparison as SVG: two bars for each load, with a line over the range of its rounds.

use super::spread::{Spread, rounded};
use super::{Load, MEDIAN, Pairs};

const SYSTEMS: [(&str, &str); 2] = [("Muniment", "#1f5fa8"), ("etcd", "#9aa3ad")];
const PANEL_HEIGHT: usize = 96;
/// Where bars begin, and the length of a panel's highest value.
const LEFT: f64 = 96.0;
const LENGTH: f64 = 460.0;

pub(super) fn draw(results: &[(&Load, Pairs)]) -> String {
    let height = PANEL_HEIGHT * results.len() + 8;
    let mut lines = vec![
        format!(r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 680 {height}" width="680" "#)
            + r##"font-family="sans-serif" font-size="13" fill="#1c2430">"##,
        r##"<rect width="100%" height="100%" fill="#fff"/>"##.to_owned(),
    ];
    for (panel, (load, pairs)) in results.iter().enumerate() {
        let [ours, theirs, ratio] = Spread::of_pairs(pairs);
        let (top, scale) = (PANEL_HEIGHT * panel + 26, LENGTH / ours.highest.max(theirs.highest));
        let better = if load.figure == MEDIAN { "lower" } else { "higher" };
        lines.push(format!(
            r#"<text x="16" y="{top}"><tspan font-weight="bold">{}</tspan>: {:.2} times etcd's ({better} is better)</text>"#,
            load.title, ratio.median
        ));
        for (row, ((name, colour), spread)) in SYSTEMS.into_iter().zip([ours, theirs]).enumerate() {
            let (y, width) = (top + 12 + 26 * row, spread.median * scale);
            let [from, to] = [spread.lowest, spread.highest].map(|value| LEFT + value * scale);
            let (middle, baseline, value, unit) = (y + 10, y + 15, rounded(spread.median), load.figure.1);
            lines.extend([
                format!(r#"<text x="16" y="{baseline}">{name}</text>"#),
                format!(r#"<rect x="{LEFT}" y="{y}" width="{width:.1}" height="20" fill="{colour}"/>"#),
                format!(
                    r##"<path d="M{from:.1} {middle}v-5v10v-5H{to:.1}v-5v10" fill="none" stroke="#1c2430"/>"##
                ),
                format!(r#"<text x="{:.1}" y="{baseline}">{value} {unit}</text>"#, to + 8.0),
            ]);
        }
    }
    lines.join("\n") + "\n</svg>\n"
}
