//! The warning that a bound key ends with the certificate that a renewal replaces.

use std::fs;
use std::path::Path;

use chrono::DateTime;
use muniment_peer::tls::Role;
use toml::{Table, Value};

use super::{contexts, issue, scope};

/// A line, after a line break, if the present certificate can have a bound key. `file` is its path in the
/// directory, without the extension.
pub(super) fn renewal_warning(dir: &Path, file: &str, successor: &Path) -> Option<String> {
    let certificate = dir.join(format!("{file}.pem"));
    let end = DateTime::from_timestamp(issue::validity(&certificate).ok()?.end, 0)?.date_naive();
    let present = scope::id_in(&certificate).ok()?;
    let may_have_key = present.role == Role::Client && present.acts_for.is_none();

    if scope::id_in(successor).ok()?.acts_for.is_some() {
        return may_have_key.then(|| {
            "\n  a bound key would act for the whole bureau; if it has one, end that with `muniment certificate revoke`"
                .to_owned()
        });
    }

    if let Some(context) = context_with_key(dir, &certificate) {
        return Some(format!(
            "\n  ITS BOUND KEY STOPS WORKING BY {end}; as an administrator, run `muniment key bind --for {context}`"
        ));
    }

    // A service on another machine has its key there.
    may_have_key.then(|| {
        format!("\n  if it has a bound key, that stops working by {end}; run `muniment key bind` again")
    })
}

/// The directory's context that has this certificate and an admission key.
fn context_with_key(dir: &Path, certificate: &Path) -> Option<String> {
    let file: Table = muniment_io::read_small_text(dir.join(contexts::FILE)).ok()?.parse().ok()?;
    let wanted = fs::canonicalize(certificate).ok()?;

    let certificate_of =
        |context: &Value| fs::canonicalize(dir.join(context.get("certificate")?.as_str()?)).ok();
    let contexts = file.get("contexts")?.as_table()?.iter();
    let mut with_keys = contexts.filter(|(_, context)| context.get("admission_key").is_some());

    with_keys
        .find(|(_, context)| certificate_of(context).as_ref() == Some(&wanted))
        .map(|(name, _)| name.clone())
}
