//! Contexts with which `muniment` and the client libraries call a new ledger.

use muniment_core::founding::Founder;
use toml::{Table, Value};

use crate::founding::TRUST_FILE;

pub(crate) const FILE: &str = "contexts.toml";

/// A contexts file with `CODE` and `CODE-admin` for each of `bureaus`. Each lists all members, its own first.
///
/// Given a bureau's code, `prefix` is what precedes the names of its certificates and keys, and `ca` is its
/// CA's file. Both are relative to the contexts file, so that the directory can be moved.
pub(crate) fn text(
    members: &[Founder],
    bureaus: &[Founder],
    prefix: impl Fn(&str) -> String,
    ca: impl Fn(&str) -> String,
) -> String {
    let authority = |founder: &Founder| {
        Table::from_iter([
            ("trust_domain".to_owned(), Value::from(founder.contact.trust_domain.as_str())),
            ("ca".to_owned(), Value::from(ca(&founder.code))),
        ])
    };
    let authorities: Vec<Table> = members.iter().map(authority).collect();

    let mut contexts = Table::new();
    for Founder { number, code, .. } in bureaus {
        let from_own = members.iter().cycle().skip_while(|founder| founder.number != *number);
        let endpoints: Vec<&str> =
            from_own.take(members.len()).map(|founder| &*founder.contact.client_address).collect();
        for (name, certificate) in [(code.clone(), "client"), (format!("{code}-admin"), "admin")] {
            let context = Table::from_iter([
                ("endpoints".to_owned(), Value::from(endpoints.clone())),
                ("certificate".to_owned(), Value::from(format!("{}{certificate}.pem", prefix(code)))),
                ("key".to_owned(), Value::from(format!("{}{certificate}.key", prefix(code)))),
                ("authorities".to_owned(), Value::from(authorities.clone())),
                ("trust".to_owned(), Value::from(TRUST_FILE)),
                ("state".to_owned(), Value::from(format!("state/{name}"))),
                ("bureau".to_owned(), Value::from(number.0)),
            ]);
            contexts.insert(name, Value::from(context));
        }
    }

    let current = bureaus.first().map_or("", |bureau| &bureau.code);
    Table::from_iter([
        ("current".to_owned(), Value::from(current)),
        ("contexts".to_owned(), Value::from(contexts)),
    ])
    .to_string()
}
