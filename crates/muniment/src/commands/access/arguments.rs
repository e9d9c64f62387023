//! The options that describe an access.

use clap::{Args, ValueEnum};
use muniment_core::LeafIndex;
use muniment_core::v1::{Actor, Side, Time};
use muniment_reader::search::Spellings;
use muniment_sharing::access::{Citation, TypedAccess};

use crate::commands::query::digest;
use muniment_reader::time_input::{exact_time, validity_end, validity_start};

/// What `check` and `record` have in common.
#[derive(Debug, Args)]
pub(super) struct AccessArguments {
    /// The data set's code or title.
    #[arg(long, value_name = "NAME")]
    data_set: String,
    /// The bureau or party that gives the data. Default: the data set's provider.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// The bureau or party that receives the data. Default: your bureau.
    #[arg(long, value_name = "NAME")]
    consumer: Option<String>,
    /// The purpose. Needed if the grant limits purposes.
    #[arg(long, value_name = "CODE", default_value = "")]
    purpose: String,
    /// A requested item. May be repeated. Needed if the grant limits items.
    #[arg(long = "item", value_name = "ITEM")]
    items: Vec<String>,
    /// The grant to cite. `auto`, the default, finds the one that covers the access, or else the closest.
    #[arg(long, value_name = "LEAF|auto|none", value_parser = citation)]
    authorisation: Option<Citation>,
    /// The day or time of the access. Default: now.
    ///
    /// A local day or minute counts as a whole, and is covered if any part of it is. A time with an offset, or in
    /// milliseconds since 1970, is exact.
    #[arg(long, value_name = "TIME", value_parser = claimed_time)]
    at: Option<Time>,
    /// The side that records the access. Needed only if your bureau acts for both, or for neither.
    #[arg(long, value_enum)]
    side: Option<RecordingSide>,
    /// The system that makes the access, as SCHEME:VALUE.
    #[arg(long, value_name = "CODE", value_parser = Spellings::of_identifier)]
    system: Option<Spellings>,
    /// SHA-256 of that system's certificate, in hexadecimal or base64.
    #[arg(long, value_name = "DIGEST", value_parser = digest, requires = "system")]
    certificate: Option<[u8; 32]>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum RecordingSide {
    Provider,
    Consumer,
}

impl From<AccessArguments> for TypedAccess {
    fn from(arguments: AccessArguments) -> Self {
        let certificate = arguments.certificate.map(Vec::from).unwrap_or_default();
        let actor = arguments.system.map(|system| Actor {
            system: system.0[0].clone(),
            certificate,
            ..Actor::default()
        });
        let side = arguments.side.map(|side| match side {
            RecordingSide::Provider => Side::Provider,
            RecordingSide::Consumer => Side::Consumer,
        });

        Self {
            data_set: arguments.data_set,
            provider: arguments.provider,
            consumer: arguments.consumer,
            side,
            citation: arguments.authorisation.unwrap_or_default(),
            items: arguments.items,
            purpose: arguments.purpose,
            actor,
            at: arguments.at,
            ..Self::default()
        }
    }
}

fn citation(text: &str) -> Result<Citation, &'static str> {
    match (text, text.parse()) {
        ("auto", _) => Ok(Citation::Auto),
        ("none", _) => Ok(Citation::None),
        (_, Ok(leaf)) => Ok(Citation::Leaf(LeafIndex(leaf))),
        _ => Err("expected a grant's number, `auto` or `none`"),
    }
}

/// Parses a local time as precisely as it is typed. A day's first instant would precede a grant of that day.
pub(crate) fn claimed_time(text: &str) -> Result<Time, String> {
    let text = text.trim();
    let exact = exact_time(text);
    if exact.is_ok() || text.parse::<u64>().is_ok() {
        return exact.map(Time::at);
    }

    let last_unit_ms = match text.matches(':').count() {
        0 => 0,
        1 => 60_000,
        _ => 1_000,
    };
    Ok(Time { from_ms: validity_start(text)?.0, until_ms: validity_end(text)?.0 + last_unit_ms })
}

#[cfg(test)]
mod tests {
    use muniment_core::UnixMillis;
    use muniment_reader::words::local;

    use super::*;

    #[test]
    fn a_typed_time_contains_the_instant_that_it_describes() {
        let mut seed = 107_u64;

        for _ in 0..200 {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let instant = UnixMillis(1_700_000_000_000 + (seed >> 27));
            let time = local(instant).unwrap();

            for pattern in ["%F", "%Y年%-m月%-d日", "%F %R", " %FT%T "] {
                let text = time.format(pattern).to_string();
                let span = claimed_time(&text).unwrap();
                assert!((span.from_ms..span.until_ms).contains(&instant.0), "{text}");
                assert!(span.until_ms - span.from_ms <= 25 * 3_600_000, "{text}");
            }
            for text in [time.to_rfc3339(), instant.0.to_string()] {
                assert_eq!(claimed_time(&text), Ok(Time::at(instant)));
            }
        }
    }

    #[test]
    fn vague_times_and_citations_are_refused() {
        for text in ["", "2027-01", "20270103", "1798943373", "09:30", "2027-02-30", "27-01-03"] {
            assert!(claimed_time(text).is_err(), "{text}");
        }
        for text in ["", "-1", "any", "1,2"] {
            assert!(citation(text).is_err(), "{text}");
        }
    }
}
