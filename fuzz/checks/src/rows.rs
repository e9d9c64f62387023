//! Mappings, and the logs that the importer reads with them.

use std::fs;
use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use muniment_log_parser::{KEPT, KEPT_OF_CONTAINER, Mapping};
use serde_json::json;
use tempfile::TempDir;

use crate::Target;
use crate::fixtures::{self, choose, chosen};
use crate::frames::{NEXT_FILE, first_file};
use crate::logs::{self, CSV, KUBERNETES, NGINX, NGINX_JSON, Sample};

/// The first byte chooses a mapping, and a log follows. A second file replaces the mapping.
pub struct Rows {
    dir: TempDir,
    samples: Vec<Sample>,
}

impl Target for Rows {
    fn new() -> Self {
        Self { dir: fixtures::temporary_dir(), samples: logs::samples() }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let mut seeds = Vec::new();
        for (at, Sample { text, log, .. }) in self.samples.iter().enumerate() {
            let settings: Vec<&str> = text.lines().filter(|line| !line.trim().starts_with('#')).collect();
            seeds.push(chosen(at, log));
            seeds.push(chosen(at, &[&log[..], &NEXT_FILE, settings.join("\n").as_bytes()].concat()));
        }
        for at in [NGINX_JSON, KUBERNETES, NGINX, CSV] {
            let log = String::from_utf8_lossy(&self.samples[at].log);
            seeds.extend(other_forms(&log).iter().map(|log| chosen(at, log)));
            if at != CSV {
                seeds.extend(in_containers(&log).map(|log| chosen(at, log.as_bytes())));
            }
        }
        let table = "time;consumer;dataset\r\n2026-12-03 09:30;\"合肥市\"\"医院\";数据\r\n";
        seeds.push(chosen(CSV + 1, &encoding_rs::GBK.encode(table).0));
        seeds
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let mut seeds = vec![chosen(CSV, &self.samples[NGINX].log), chosen(NGINX, &self.samples[CSV].log)];
        seeds.extend([chosen(NGINX_JSON, b"<html>\n"), chosen(CSV, &NEXT_FILE)]);
        seeds
    }

    fn words(&self) -> Vec<String> {
        logs::words()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (sample, input) = choose(&self.samples, input);
        let (log, text) = first_file(input);
        let own = match text.map(|text| Mapping::parse("mapping.toml", &String::from_utf8_lossy(text))) {
            Some(Err(error)) => return error.to_string().is_empty(),
            own => own.and_then(Result::ok).map(|mapping| mapping.with_terminal("server")),
        };
        let (mapping, path) = (own.as_ref().unwrap_or(&sample.mapping), self.dir.path().join("log"));
        std::hint::black_box((mapping.constants(), mapping.for_planned(&["user", "route"]).is_ok()));
        fs::write(&path, log).expect("the directory is writable");
        let rows = muniment_log_parser::Rows::open(&path, mapping, logs::import(mapping));
        // Some file systems flush a file that is overwritten.
        fs::remove_file(&path).expect("it was written");
        rows.map_err(|error| error.to_string()).is_ok_and(logs::check)
    }
}

/// A log compressed, in UTF-16, from Windows, and as a file of rejected rows.
fn other_forms(log: &str) -> [Vec<u8>; 4] {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    let gzip = gzip.write_all(log.as_bytes()).and_then(|()| gzip.finish()).expect("memory is writable");
    let windows = format!("\u{feff}{}", log.replace('\n', "\r\n"));
    let utf16 = windows.encode_utf16().flat_map(u16::to_be_bytes).collect();
    [gzip, utf16, windows.into(), format!("{KEPT}\n{log}").into()]
}

/// A log as Docker and containerd write it, and the latter's rejected rows.
fn in_containers(log: &str) -> [String; 3] {
    const TIME: &str = "2026-12-16T01:30:00.1Z";
    let docker =
        |line| format!("{}\n", json!({"log": format!("{line}\n"), "stream": "stdout", "time": TIME}));
    let containerd = |line: &str| {
        let (start, end) = line.split_at(line.floor_char_boundary(20));
        format!("{TIME} stdout P {start}\n{TIME} stdout F {end}\n")
    };
    let containerd: String = log.lines().map(containerd).collect();
    [log.lines().map(docker).collect(), format!("{KEPT}{KEPT_OF_CONTAINER}\n{containerd}"), containerd]
}
