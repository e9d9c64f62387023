//! Describes a question as it is evaluated.

use muniment_core::v1::{Period, Question};
use muniment_core::{UnixMillis, Verdict, hex};

use crate::commands::view::{flags, kind_name};

/// Lists every condition of a question, so that a reader sees everything that narrows it.
pub(crate) fn in_words(question: &Question, time: fn(UnixMillis) -> String) -> String {
    let Question { providers, consumers, data_sets, authorisations, licences, subject_tags, .. } = question;
    let Question { holder_tags, exchanges, certificates, flags_any, kinds, submitters, .. } = question;
    let texts = |values: &[String]| values.iter().map(|text| format!("{text:?}")).collect();
    let digests = |values: &[Vec<u8>]| values.iter().map(|value| hex(value)).collect();
    let period = |period| period_in_words(period, time);

    let lists: [(&str, Vec<String>); 14] = [
        ("provider", texts(providers)),
        ("consumer", texts(consumers)),
        ("data set", texts(data_sets)),
        ("authorisation", authorisations.iter().map(u64::to_string).collect()),
        ("licence", texts(licences)),
        ("subject tag", digests(subject_tags)),
        ("holder tag", digests(holder_tags)),
        ("exchange", texts(exchanges)),
        ("certificate", digests(certificates)),
        ("flag", if *flags_any == u64::MAX { vec!["any".to_owned()] } else { flags(Verdict(*flags_any)) }),
        ("kind", kinds.iter().map(|kind| kind_name(u8::try_from(*kind).unwrap_or(0)).to_owned()).collect()),
        ("submitter", submitters.iter().map(u32::to_string).collect()),
        ("occurred", question.occurred.map(period).into_iter().collect()),
        ("accepted", question.accepted.map(period).into_iter().collect()),
    ];

    let set = lists.iter().filter(|(_, values)| !values.is_empty());
    let conditions: Vec<String> =
        set.map(|(name, values)| format!("{name} {}", values.join(" or "))).collect();
    if conditions.is_empty() { "all records".to_owned() } else { conditions.join("; ") }
}

/// Describes a period. An end of 0 means that it is open-ended.
pub(crate) fn period_in_words(Period { from_ms, to_ms }: Period, time: fn(UnixMillis) -> String) -> String {
    let until = if to_ms == 0 { String::new() } else { format!(" until {}", time(UnixMillis(to_ms))) };
    format!("from {}{until}", time(UnixMillis(from_ms)))
}
