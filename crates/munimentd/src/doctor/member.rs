//! The checks of a running member, from the pages of its internal port.

use std::collections::BTreeMap;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::{Checks, DAY};

const TIMEOUT: Duration = Duration::from_secs(10);
const PAGE_BYTES_MAX: u64 = 8 << 20;
const HOUR: i64 = 3_600;
const BINDING_WARNING_MAX: i64 = 122 * DAY;
/// What a record of the usual size takes, with its evidence and index.
const LEAF_BYTES: i64 = 1_024;

pub(super) struct Pages {
    pub(super) readiness: String,
    pub(super) metrics: String,
}

/// Returns the member's pages, if it responds.
pub(super) fn check(
    address: SocketAddr,
    identity: Option<&str>,
    now: i64,
    checks: &mut Checks,
) -> Option<Pages> {
    match get(address, "/readyz?verbose").and_then(|ready| Ok((ready, get(address, "/metrics")?.1))) {
        Ok((_, metrics)) if identity.is_some_and(|own| is_other_member(&metrics, own)) => {
            let finding = format!("{address} belongs to another member or ledger");
            checks.add("member", true, finding, "name your member's internal port with --member");
            None
        }
        Ok(((is_ready, readiness), metrics)) => {
            let faults: Vec<&str> = readiness.lines().filter_map(|line| line.strip_prefix("[-]")).collect();
            let finding =
                if is_ready { "ready".to_owned() } else { format!("not ready: {}", faults.join("; ")) };
            checks.add("member", !is_ready, finding, "follow the runbooks in docs/operate/runbooks");

            Metrics { text: &metrics, now }.check(checks);
            Some(Pages { readiness, metrics })
        }
        Err(error) => {
            let remedy = "start it, or name its internal port with --member. On Kubernetes, run `kubectl \
                port-forward muniment-0 7445` first";
            checks.add("member", true, format!("no response at {address}: {error}"), remedy);
            None
        }
    }
}

fn is_other_member(metrics: &str, own: &str) -> bool {
    let labels = metrics.lines().find_map(|line| line.strip_prefix("muniment_member{"));
    labels.is_some_and(|labels| !labels.starts_with(own))
}

/// Whether the status is 200, and the body.
fn get(address: SocketAddr, path: &str) -> io::Result<(bool, String)> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    let mut page = String::new();
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes())?;
    stream.take(PAGE_BYTES_MAX).read_to_string(&mut page)?;
    let (head, body) =
        page.split_once("\r\n\r\n").ok_or_else(|| io::Error::other("it does not speak HTTP"))?;
    Ok((head.split(' ').nth(1) == Some("200"), body.to_owned()))
}

struct Metrics<'a> {
    text: &'a str,
    now: i64,
}

impl Metrics<'_> {
    /// Each series of a metric: the value of its first label, and its own.
    fn series(&self, name: &str) -> impl Iterator<Item = (&str, i64)> {
        self.text.lines().filter_map(move |line| {
            let (labels, value) = line.strip_prefix(name)?.rsplit_once(' ')?;
            let label = if labels.is_empty() { "" } else { labels.strip_prefix('{')?.split('"').nth(1)? };
            Some((label, value.parse().ok()?))
        })
    }

    fn value(&self, name: &str) -> Option<i64> {
        self.series(name).next().map(|(_, value)| value)
    }

    fn check(&self, checks: &mut Checks) {
        let Some(started) =
            self.value("process_start_time_seconds").filter(|_| self.value("muniment_anchors").is_some())
        else {
            let finding = "that port is not a member's".to_owned();
            return checks.add(
                "member",
                true,
                finding,
                "name its internal port with --member, or upgrade it",
            );
        };

        for (node, silence) in self.series("muniment_peer_silence_seconds") {
            let finding = format!("node {node} last responded {silence} s ago");
            checks.add("peers", silence > 10, finding, &runbook("tell its bureau", "OtherMemberSilent"));
        }
        for (node, _) in self.series("muniment_peer_network_differs") {
            let remedy = "agree on one value, `wan` if any two members are in different cities, and restart the \
                members that change it";
            checks.add("peers", true, format!("node {node} has another `network` than this member"), remedy);
        }

        let is_off = self.value("muniment_clock_unsynced") == Some(1);
        let finding =
            if is_off { "over 5 s from the other members'" } else { "no other member's differs by much" };
        checks.add("clock", is_off, finding.to_owned(), &runbook("synchronise it", "ClockWrong"));

        for (code, _) in self.series("muniment_listed_alarms") {
            let remedy = "look it up in docs/reference/alarms.md, which also says when it is removed";
            checks.add("alarms", true, format!("{code} was raised"), remedy);
        }

        if let Some(count) = self.value("muniment_proposals_waiting").filter(|count| *count > 0) {
            checks.add(
                "proposals",
                true,
                format!("{count} await your bureau"),
                "run `muniment proposal list`",
            );
        }

        self.check_expiries(checks);
        self.check_bindings(checks);
        self.check_jobs(started, checks);
        self.check_disk(checks);
    }

    fn check_expiries(&self, checks: &mut Checks) {
        let remedy = "renew it with `munimentd setup deploy`, and install the result";
        for (metric, prefix) in
            [("certificate", "the certificate of the port"), ("caller_certificate", "the certificate of")]
        {
            for (name, end) in self.series(&format!("muniment_{metric}_expiry_timestamp_seconds")) {
                checks.expiry(
                    &format!("{prefix} {name}"),
                    (end, self.now),
                    end - self.now < 21 * DAY,
                    remedy,
                );
            }
        }

        let list = |name| self.value(&format!("muniment_revocation_lists_{name}_timestamp_seconds"));
        if let Some((issued, end)) = list("issued").zip(list("expiry")).filter(|(_, end)| *end > 0) {
            let remedy = runbook("have its bureau issue a new one", "RevocationListsExpiring");
            checks.expiry("a revocation list", (end, self.now), end - self.now < (end - issued) / 4, &remedy);
        }
    }

    /// A key is due when `setup deploy` would renew its certificate, so the quarterly check cannot miss it.
    fn check_bindings(&self, checks: &mut Checks) {
        let starts: BTreeMap<&str, i64> = self.series("muniment_binding_start_timestamp_seconds").collect();

        for (caller, end) in self.series("muniment_binding_expiry_timestamp_seconds") {
            let validity = end - starts.get(caller).copied().unwrap_or_default();
            let is_due = end - self.now < (validity / 3).min(BINDING_WARNING_MAX);

            let (what, action) = match caller.strip_prefix("outside/") {
                Some(bureau) => {
                    (format!("the outside certificate of bureau {bureau}"), "ask it for a new request")
                }
                None => (
                    format!("the bound key of {caller}"),
                    "run `muniment key bind` for its renewed certificate",
                ),
            };
            checks.expiry(&what, (end, self.now), is_due, &runbook(action, "BindingExpiring"));
        }
    }

    /// A job that has never run is due from the member's start.
    fn check_jobs(&self, started: i64, checks: &mut Checks) {
        for (subject, metric, age_max, remedy) in [
            ("backup", "backup", 36 * HOUR, runbook("deploy with --backups, or repair the job", "BackupOld")),
            (
                "time stamp",
                "anchor",
                6 * HOUR,
                runbook("deploy with --stamps, or repair the job", "StampsStopped"),
            ),
        ] {
            let last = self.value(&format!("muniment_{metric}_timestamp_seconds")).unwrap_or_default();
            let age = self.now - if last == 0 { started } else { last };

            let finding = match last {
                0 => format!("none so far, and the member started {} hours ago", age / HOUR),
                _ => format!("the last one was {} hours ago", age / HOUR),
            };
            checks.add(subject, age > age_max, finding, &remedy);
        }
    }

    fn check_disk(&self, checks: &mut Checks) {
        let free = self.value("muniment_disk_available_bytes").unwrap_or_default();
        let leaves = self.value("muniment_leaves_per_day").unwrap_or_default();
        let months = free / leaves.saturating_mul(30 * LEAF_BYTES).max(1);
        let lasts = if months > 120 { "over ten years".to_owned() } else { format!("{months} months") };
        let is_full = self.value("muniment_storage_full") == Some(1);
        let finding = match is_full {
            true => "this disk, or too many of the other members', are at the reserve".to_owned(),
            false => format!("{} MiB are free: {lasts} at {leaves} records of 1 KiB a day", free >> 20),
        };
        checks.add("disk", is_full || months < 3, finding, &runbook("grow the disk", "DiskFilling"));
    }
}

fn runbook(action: &str, alert: &str) -> String {
    format!("{action}; see docs/operate/runbooks/Muniment{alert}.md")
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_000 * DAY;

    fn problems(changes: &[(&str, i64)]) -> Vec<&'static str> {
        let healthy = [
            ("process_start_time_seconds", NOW - 9 * DAY),
            ("muniment_anchors", 5),
            ("muniment_anchor_timestamp_seconds", NOW - HOUR),
            ("muniment_backup_timestamp_seconds", NOW - DAY),
            ("muniment_disk_available_bytes", 100 << 30),
            ("muniment_leaves_per_day", 1_000_000),
            ("muniment_peer_silence_seconds{node_id=\"2\"}", 0),
        ];
        let lines = changes.iter().chain(&healthy).map(|(name, value)| format!("{name} {value}\n"));
        let mut checks = Checks::default();
        Metrics { text: &lines.collect::<String>(), now: NOW }.check(&mut checks);
        checks.0.into_iter().filter(|check| check.remedy.is_some()).map(|check| check.subject).collect()
    }

    #[test]
    fn each_fault_is_one_problem_and_a_healthy_member_has_none() {
        assert_eq!(problems(&[]), [""; 0]);
        for (name, value, subject) in [
            ("muniment_peer_silence_seconds{node_id=\"3\"}", 60, "peers"),
            ("muniment_peer_network_differs{node_id=\"3\"}", 1, "peers"),
            ("muniment_binding_expiry_timestamp_seconds{caller=\"client/a\"}", NOW + 91 * DAY, "expiry"),
            ("muniment_binding_expiry_timestamp_seconds{caller=\"outside/9\"}", NOW - DAY, "expiry"),
            ("muniment_clock_unsynced", 1, "clock"),
            ("muniment_listed_alarms{code=\"SLOW_FLUSH\"}", 1, "alarms"),
            ("muniment_proposals_waiting", 2, "proposals"),
            (
                "muniment_caller_certificate_expiry_timestamp_seconds{caller=\"reader/a\"}",
                NOW + DAY,
                "expiry",
            ),
            ("muniment_backup_timestamp_seconds", NOW - 2 * DAY, "backup"),
            ("muniment_backup_timestamp_seconds", 0, "backup"),
            ("muniment_anchor_timestamp_seconds", NOW - DAY, "time stamp"),
            ("muniment_leaves_per_day", 2_000_000, "disk"),
            ("muniment_storage_full", 1, "disk"),
        ] {
            assert_eq!(problems(&[(name, value)]), [subject], "{name}");
        }
        let restarted =
            [("process_start_time_seconds", NOW - HOUR), ("muniment_backup_timestamp_seconds", 0)];
        assert_eq!(problems(&restarted), [""; 0]);
    }
}
