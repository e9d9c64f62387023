//! The configuration of a member whose files are all in one directory.

use std::path::Path;

use anyhow::Context as _;
use muniment_core::NodeId;
use toml::{Table, Value};

/// The text of `munimentd.toml`. `listen` has the addresses of the client, peer and internal ports.
pub(crate) fn text(dir: &Path, founding: &Path, node: NodeId, listen: [String; 3]) -> anyhow::Result<String> {
    let path = |name: &str| Value::from(dir.join(name).display().to_string());
    let listener = |address: String| {
        Table::from_iter([
            ("listen".to_owned(), Value::from(address)),
            ("certificate".to_owned(), path("node.pem")),
            ("key".to_owned(), path("node.key")),
        ])
    };

    let [client, peer, internal] = listen;
    let table = Table::from_iter([
        ("data".to_owned(), path("data")),
        ("founding".to_owned(), Value::from(founding.display().to_string())),
        ("node".to_owned(), Value::from(i64::try_from(node.0).context("the node ID is too large")?)),
        ("keys".to_owned(), path("keys")),
        ("client".to_owned(), Value::from(listener(client))),
        ("peer".to_owned(), Value::from(listener(peer))),
        (
            "internal".to_owned(),
            Value::from(Table::from_iter([("listen".to_owned(), Value::from(internal))])),
        ),
    ]);
    Ok(table.to_string())
}
