//! The directory of a bureau's read replicas: all that they need, and no signing key.

use std::path::{self, Path};

use anyhow::Context as _;
use toml::{Table, Value};

use super::{listen_on, write};
use crate::config::Layers;

/// The directory's name.
pub(super) const DIR: &str = "replica";

/// Adds the founding file and, unless there is one, a configuration for a replica that is reached at `address`.
///
/// # Errors
/// If `setup finish` has not run in `dir`, or a file cannot be written.
pub(super) fn configure(dir: &Path, address: &str) -> anyhow::Result<String> {
    let member = Layers::load(Some(&dir.join("munimentd.toml")), std::iter::empty(), &[]);
    let member = member.context("run `munimentd setup finish` first")?;
    let (own, founding) = (path::absolute(dir.join(DIR))?, member.require("founding")?);
    let text = std::fs::read(founding).with_context(|| format!("cannot read {founding}"))?;
    write(&own.join("founding"), text)?;
    let path = |name: &str| Value::from(own.join(name).display().to_string());
    let table = |pairs: Vec<(&str, Value)>| {
        Table::from_iter(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)))
    };
    let client = vec![
        ("listen", listen_on(address).into()),
        ("certificate", path("replica.pem")),
        ("key", path("replica.key")),
    ];
    let config = table(vec![
        ("data", path("data")),
        ("founding", path("founding")),
        ("node", member.parse::<i64>("node")?.into()),
        ("client", table(client).into()),
        // Beside the member's default, in case both run on one machine.
        ("internal", table(vec![("listen", "127.0.0.1:7446".into())]).into()),
    ]);
    let file = own.join("munimentd.toml");
    if !file.exists() {
        write(&file, config.to_string())?;
    }
    Ok(format!("to start a replica, run:\n  munimentd replica --config {}", file.display()))
}
