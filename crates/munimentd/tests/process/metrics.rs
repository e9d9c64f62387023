//! Reads a member's internal port.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::ledger::{Ledger, until};

/// The timeout of one request. A stopped process still accepts the connection, but never responds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

impl Ledger {
    /// Where a member's probes and metrics are, by its configuration file.
    pub(crate) fn internal_address(&self, member: usize) -> String {
        let file = self.bureau_dir(member).join("munimentd.toml");
        let table: toml::Table =
            std::fs::read_to_string(file).expect("its configuration").parse().expect("TOML");
        table["internal"]["listen"].as_str().expect("an address").to_owned()
    }

    /// The response of a member's internal port, with its headers; `None` if the port is closed or silent.
    pub(crate) async fn get_internal(&self, member: usize, path: &str) -> Option<String> {
        let address = self.internal_address(member);
        let exchange = async {
            let mut stream = TcpStream::connect(address).await.ok()?;
            let request = format!("GET {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n");
            stream.write_all(request.as_bytes()).await.ok()?;
            let mut response = String::new();
            stream.read_to_string(&mut response).await.ok()?;
            Some(response)
        };
        timeout(REQUEST_TIMEOUT, exchange).await.ok().flatten()
    }

    /// A member's metrics by name and labels; none when its port is closed or silent.
    pub(crate) async fn try_metrics(&self, member: usize) -> Option<BTreeMap<String, f64>> {
        let response = self.get_internal(member, "/metrics").await?;
        let value = |line: &str| {
            let (name, value) = line.rsplit_once(' ')?;
            Some((name.to_owned(), value.parse().ok()?))
        };
        response.contains("# EOF").then(|| response.lines().filter_map(value).collect())
    }

    /// One metric of a member, once it responds.
    pub(crate) async fn metric(&self, member: usize, name: &str) -> f64 {
        let metrics = until(async || self.try_metrics(member).await).await;
        *metrics.get(name).unwrap_or_else(|| panic!("{name} is none of {:?}", metrics.keys()))
    }
}
