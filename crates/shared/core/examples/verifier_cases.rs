//! Writes receipts and thousands of mutations of them, each with this verifier's outcome, for comparison with
//! another verifier (`cargo xtask test web-verifier`).
//!
//! `verifier_cases COUNT TRUST RECEIPT...` prints JSON lines: first the trust file, then one case per line.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::trust::TrustFile;
use muniment_core::verify::verify;
use serde_json::json;

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

fn main() -> Outcome<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [count, trust, receipts @ ..] = &arguments[..] else {
        return Err("usage: verifier_cases COUNT TRUST RECEIPT...".into());
    };
    let count: usize = count.parse()?;
    let text = std::fs::read_to_string(trust)?;
    let trust = TrustFile::from_json(text.as_bytes())?;
    let receipts = receipts.iter().map(std::fs::read).collect::<Result<Vec<_>, _>>()?;
    let mut out = BufWriter::new(io::stdout().lock());
    writeln!(out, "{}", json!({ "trust": text }))?;
    let mut found = BTreeMap::new();
    let mut write = |name: String, file: &[u8]| -> Outcome<()> {
        let verification = verify(file, &trust);
        let (exit_code, step) =
            (verification.outcome.exit_code(), verification.failure.map(|failure| failure.step.name()));
        *found.entry((exit_code, step)).or_insert(0_u32) += 1;
        let case =
            json!({ "name": name, "file": STANDARD.encode(file), "exit_code": exit_code, "step": step });
        Ok(writeln!(out, "{case}")?)
    };
    for (number, receipt) in receipts.iter().enumerate() {
        write(format!("receipt {number}"), receipt)?;
    }
    let mut random = Random(u64::try_from(count)?);
    for number in 0..count {
        let (at, other) = (random.below(receipts.len()), random.below(receipts.len()));
        let changed = change(&mut random, &receipts[at], &receipts[other]);
        write(format!("change {number} of receipt {at}"), &changed)?;
    }
    for ((exit_code, step), count) in found {
        writeln!(io::stderr(), "{count} with exit code {exit_code}, step {}", step.unwrap_or("none"))?;
    }
    Ok(())
}

/// A deterministic random generator: linear congruential, with Knuth's multiplier.
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap_or(0) % end.max(1)
    }
}

/// One change of a receipt: of its text, of its lines, or of the bytes inside one of its base64 lines.
fn change(random: &mut Random, receipt: &[u8], other: &[u8]) -> Vec<u8> {
    let mut lines: Vec<&[u8]> = receipt.split_inclusive(|byte| *byte == b'\n').collect();
    let (one, another) = (random.below(lines.len()), random.below(lines.len()));
    match random.below(8) {
        0 => return damage(random, receipt.to_vec()),
        1 => return [&receipt[..random.below(receipt.len())], &other[random.below(other.len())..]].concat(),
        2 => lines.swap(one, another),
        3 => drop(lines.remove(one)),
        4 => lines.insert(one, lines[another]),
        // Many changes are inside the base64 data, where checks of the text cannot find them.
        _ => return damage_encoded(random, &lines).unwrap_or_else(|| damage(random, receipt.to_vec())),
    }
    lines.concat()
}

/// Damages the bytes of a line's last word, and encodes them again. `None` if that word is not base64.
fn damage_encoded(random: &mut Random, lines: &[&[u8]]) -> Option<Vec<u8>> {
    let at = if random.below(2) == 0 { 1 } else { random.below(lines.len()) };
    let line = lines.get(at)?.strip_suffix(b"\n")?;
    let word = line.iter().rposition(|byte| *byte == b' ').map_or(0, |space| space + 1);
    let bytes = STANDARD.decode(&line[word..]).ok().filter(|bytes| !bytes.is_empty())?;
    let damaged = STANDARD.encode(damage(random, bytes));
    Some(
        [&lines[..at].concat(), &line[..word], damaged.as_bytes(), b"\n", &lines[at + 1..].concat()].concat(),
    )
}

/// Flips a bit, sets, inserts or removes a byte, or appends a field of a later schema.
fn damage(random: &mut Random, mut bytes: Vec<u8>) -> Vec<u8> {
    let (at, value) = (random.below(bytes.len()), u8::try_from(random.below(256)).unwrap_or(0));
    match random.below(6) {
        0 | 1 => bytes[at] ^= 1 << random.below(8),
        2 => bytes[at] = value,
        3 => bytes.insert(at, value),
        4 => drop(bytes.remove(at)),
        _ => bytes.extend([0x98, 0x06, value & 0x7f]),
    }
    bytes
}
