//! Checks that `TZ` names a time zone. If it does not, chrono silently uses another.

use std::path::Path;

/// Where chrono looks for a zone's file.
const ZONE_DIRS: [&str; 4] =
    ["/usr/share/zoneinfo", "/share/zoneinfo", "/etc/zoneinfo", "/usr/share/lib/zoneinfo"];

/// Checks that `TZ`, if set, is a known time zone. The error has the value and a remedy.
pub fn check_known() -> Result<(), String> {
    let zone = std::env::var_os("TZ").unwrap_or_default();
    if zone.to_str().is_some_and(is_known) {
        return Ok(());
    }
    Err(format!(
        "cannot interpret a local time: TZ={} is not a known time zone; correct it (TZ=Asia/Shanghai), or \
         give the time an offset (2026-12-16T09:30:00+08:00)",
        zone.display()
    ))
}

fn is_known(zone: &str) -> bool {
    let name = zone.strip_prefix(':').unwrap_or(zone);
    // `join` ignores the directory if the name is an absolute path.
    let has_file =
        |dir: &&str| std::fs::read(Path::new(dir).join(name)).is_ok_and(|bytes| bytes.starts_with(b"TZif"));
    // These names need no zone files, which a container may lack.
    matches!(name, "" | "UTC" | "Etc/UTC" | "localtime") || ZONE_DIRS.iter().any(has_file) || is_rule(zone)
}

/// Whether `zone` is a rule (POSIX.1 8.3): a name, an offset, and optionally the two dates of summer time.
fn is_rule(zone: &str) -> bool {
    let rest = match zone.strip_prefix('<').and_then(|quoted| quoted.split_once('>')) {
        Some((_, rest)) => rest,
        None => zone.trim_start_matches(|ch: char| ch.is_ascii_alphabetic()),
    };
    let offset = rest.strip_prefix(['+', '-']).unwrap_or(rest);
    let summer = offset.trim_start_matches(|ch: char| ch.is_ascii_digit() || ch == ':');
    let hours = offset.split(|ch: char| !ch.is_ascii_digit()).next().unwrap_or_default();
    zone.len() - rest.len() >= 3
        && hours.parse().is_ok_and(|hours: u8| hours < 24)
        && (summer.is_empty() || summer.matches(',').count() == 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn posix_rules_are_known_zones_and_mistyped_names_are_not() {
        for zone in ["", "UTC", "CST-8", "<+0530>-5:30", "EST5EDT,M3.2.0,M11.1.0"] {
            assert!(is_known(zone), "{zone}");
        }
        for zone in ["Asia/Shangai", "Asia", "Beijing", "+08:00", "UTC+0800", "CST-8x", ":CST-8"] {
            assert!(!is_known(zone), "{zone}");
        }
    }
}
