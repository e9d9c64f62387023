//! The console's settings file. Its errors give a line's number and never its text, which may be a subject.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use muniment_core::ActsFor;
use muniment_core::acts_for::ENTRIES_MAX;
use muniment_io::{UsageError, read_small_text};
use serde::{Deserialize, Serialize};
use toml::Spanned;

/// The longest subject that OpenID Connect allows, in bytes.
pub(super) const SUBJECT_BYTES_MAX: usize = 255;
const FORMAT: &str = "the keys are contexts, context, socket, address, keys, subject_keys, pending, and \
    second_person, which is \"all\" or \"personal-data\". Below [staff], list each subject once, as \"SUBJECT\" = \
    [\"responder\"] or as \"SUBJECT\" = { roles = [\"responder\"], acts_for = [\"org:NAME\"] }. The roles are reader, \
    responder, grantor, supervisor, exporter, applicant, approver and enquirer";

/// What a person may do. Every role reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "StaffRole"))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    Reader,
    Responder,
    Grantor,
    Supervisor,
    Exporter,
    /// Applies for other bureaus' data.
    Applicant,
    /// Publishes and grants the bureau's own.
    Approver,
    /// Looks up who used a citizen's data.
    Enquirer,
}

impl Role {
    pub(super) const ALL: [Self; 8] = [
        Self::Reader,
        Self::Responder,
        Self::Grantor,
        Self::Supervisor,
        Self::Exporter,
        Self::Applicant,
        Self::Approver,
        Self::Enquirer,
    ];
}

/// Which grants, approvals and amendments need a second person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum SecondPerson {
    All,
    PersonalData,
}

/// What one person may do, and for whom.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Rights {
    pub(super) roles: BTreeSet<Role>,
    /// Without a scope, the person acts for all that the console's certificate does.
    pub(super) acts_for: Option<ActsFor>,
}

/// [`Rights`], as the file has them.
#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
enum ListedRights {
    Unscoped(BTreeSet<Role>),
    Scoped { roles: BTreeSet<Role>, acts_for: Vec<String> },
}

impl ListedRights {
    fn check(self) -> Result<Rights, String> {
        match self {
            Self::Unscoped(roles) => Ok(Rights { roles, acts_for: None }),
            Self::Scoped { roles, .. } if roles.contains(&Role::Supervisor) => {
                Err("a supervisor acts for the whole bureau: remove that role, or the scope".to_owned())
            }
            Self::Scoped { roles, acts_for } => {
                let why = format!(
                    "acts_for has 1 to {ENTRIES_MAX} party names or prefixes, such as org:health or org:health-*"
                );
                Ok(Rights { roles, acts_for: Some(ActsFor::new(acts_for).map_err(|_| why)?) })
            }
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    contexts: Option<PathBuf>,
    context: Option<String>,
    socket: Option<PathBuf>,
    address: Option<Spanned<String>>,
    keys: Option<PathBuf>,
    subject_keys: Option<PathBuf>,
    second_person: Option<SecondPerson>,
    pending: Option<PathBuf>,
    #[serde(default)]
    staff: BTreeMap<Spanned<String>, ListedRights>,
}

/// A console's settings. Paths in the file are relative to it.
#[derive(PartialEq, Eq)]
pub struct Settings {
    /// The contexts file, unless it is the command line's.
    pub contexts: Option<PathBuf>,
    /// The context, unless it is the command line's.
    pub context: Option<String>,
    /// The Unix socket that the proxy calls.
    pub socket: PathBuf,
    /// The proxy's public address, as browsers send it in `Origin`.
    pub(super) origin: String,
    pub(super) keys: PathBuf,
    /// The keys of citizens' tags.
    pub(super) subject_keys: Option<PathBuf>,
    pub(super) second_person: Option<SecondPerson>,
    /// The directory of the writes that wait for a second person.
    pub(super) pending: PathBuf,
    /// Former staff have no roles.
    pub(super) staff: BTreeMap<String, Rights>,
}

impl Settings {
    /// Reads and checks a file.
    ///
    /// # Errors
    /// With the file's name and the line.
    pub fn read(file: &Path) -> Result<Self, UsageError> {
        let text = read_small_text(file).map_err(|error| error.to_string());
        let parsed = text.and_then(|text| Self::parse(&text, file.parent().unwrap_or(Path::new("."))));
        parsed.map_err(|why| UsageError(format!("{}: {why}", file.display())))
    }

    fn parse(text: &str, dir: &Path) -> Result<Self, String> {
        let at = |span: Range<usize>, why: &str| {
            let line = 1 + text.bytes().take(span.start).filter(|byte| *byte == b'\n').count();
            format!("line {line} is invalid: {why}")
        };

        let file: File =
            toml::from_str(text).map_err(|error| at(error.span().unwrap_or_default(), FORMAT))?;
        if let Some(subject) = file.staff.keys().find(|subject| !is_subject(subject.get_ref())) {
            let why = format!("a subject has 1 to {SUBJECT_BYTES_MAX} bytes, and no space at either end");
            return Err(at(subject.span(), &why));
        }

        let mut staff = BTreeMap::new();
        for (subject, listed) in file.staff {
            let rights = listed.check().map_err(|why| at(subject.span(), &why))?;
            staff.insert(subject.into_inner(), rights);
        }

        let missing = |key: &str| format!("`{key}` is missing: put it above [staff]");
        let address = file.address.ok_or_else(|| missing("address"))?;
        let why = "the address is https://HOST or https://HOST:PORT, in ASCII and without a path. Only a loopback \
            address may have http://";
        Ok(Self {
            contexts: file.contexts.map(|contexts| dir.join(contexts)),
            context: file.context,
            socket: dir.join(file.socket.ok_or_else(|| missing("socket"))?),
            origin: origin(address.get_ref()).ok_or_else(|| at(address.span(), why))?,
            keys: dir.join(file.keys.ok_or_else(|| missing("keys"))?),
            subject_keys: file.subject_keys.map(|keys| dir.join(keys)),
            second_person: file.second_person,
            pending: dir.join(file.pending.as_deref().unwrap_or(Path::new("pending"))),
            staff,
        })
    }

    /// The public address, as browsers send it in `Host`.
    pub(super) fn host(&self) -> &str {
        self.origin.split_once("://").map_or("", |(_, host)| host)
    }
}

pub(super) fn is_subject(text: &str) -> bool {
    (1..=SUBJECT_BYTES_MAX).contains(&text.len()) && text.trim() == text && !text.contains(char::is_control)
}

/// Browsers write an origin in lower case, and leave out the scheme's own port.
fn origin(address: &str) -> Option<String> {
    let address = address.trim().trim_end_matches('/').to_ascii_lowercase();
    let (scheme, authority) = address.split_once("://")?;
    let (host, port) = match authority.rsplit_once(':').filter(|(_, port)| !port.contains(']')) {
        Some((host, port)) => (host, Some(port.parse::<u16>().ok()?)),
        None => (authority, None),
    };

    let usual = match scheme {
        "https" => 443,
        "http" if ["127.0.0.1", "localhost", "[::1]"].contains(&host) => 80,
        _ => return None,
    };

    let is_name =
        !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
    let ip =
        host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')?.parse::<std::net::Ipv6Addr>().ok());
    let host = ip.map(|ip| format!("[{ip}]")).or_else(|| is_name.then(|| host.to_owned()))?;

    let port = port.filter(|port| *port != usual).map(|port| format!(":{port}")).unwrap_or_default();
    Some(format!("{scheme}://{host}{port}"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TEXT: &str = "socket = \"s\"\naddress = \"https://console.example\"\nkeys = \"k\"\n[staff]\n\
        \"Li-7\" = [\"responder\"] # 李\n\"li-7\" = []\n";

    fn parse(text: &str) -> Result<Settings, String> {
        Settings::parse(text, Path::new("/etc"))
    }

    #[test]
    fn ordinary_variants_give_the_same_settings() {
        let clean = parse(TEXT).unwrap();
        assert_eq!(
            (clean.staff.len(), clean.host(), &*clean.keys),
            (2, "console.example", Path::new("/etc/k"))
        );
        for text in [
            format!("\u{feff}{TEXT}"),
            TEXT.replace('\n', "\r\n"),
            TEXT.trim_end().to_owned(),
            TEXT.replace("console.example", "Console.Example:443/"),
        ] {
            assert!(parse(&text).unwrap() == clean, "{text}");
        }
    }

    #[test]
    fn an_error_names_its_line_and_no_subject() {
        for (line, text) in [
            (5, TEXT.replace("responder", "Li-7")),
            (5, TEXT.replace("\"Li-7\"", "\"Li-7 \"")),
            (6, TEXT.replace("li-7", "Li-7")),
            (4, TEXT.replace("[staff]\n", "")),
            (2, TEXT.replace("https", "http")),
            (2, TEXT.replace(".example", ".example/Li-7")),
        ] {
            let error = parse(&text).err().unwrap();
            assert!(error.starts_with(&format!("line {line} ")) && !error.contains("Li-7"), "{error}");
        }
    }

    #[test]
    fn a_mistake_in_a_scope_never_leaves_the_person_without_one() {
        let with = |rights: &str| parse(&TEXT.replace(r#"["responder"]"#, rights));

        let scoped = with("{ roles = ['responder'], acts_for = ['org:health'] }").unwrap();
        assert_eq!(scoped.staff["Li-7"].acts_for, ActsFor::new(["org:health"]).ok());

        for wrong in [
            "{ roles = ['responder'] }",
            "{ roles = ['responder'], acts-for = ['org:health'] }",
            "{ roles = ['responder'], acts_for = [] }",
            "{ roles = ['responder'], acts_for = ['Li-7'] }",
            "{ roles = ['supervisor'], acts_for = ['org:health'] }",
        ] {
            let error = with(wrong).err().unwrap();
            assert!(error.starts_with("line 5 ") && !error.contains("Li-7"), "{wrong}: {error}");
        }
    }

    #[test]
    fn an_address_is_written_as_a_browser_does() {
        assert_eq!(origin("https://[2001:DB8:0::1]:8443").unwrap(), "https://[2001:db8::1]:8443");
        assert_eq!(origin("http://localhost:80").unwrap(), "http://localhost");
        for wrong in ["console.example", "https://", "https://a@b", "https://a:b", "https://控制台.example"]
        {
            assert_eq!(origin(wrong), None, "{wrong}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_damaged_file_is_refused_without_a_subject_or_gives_no_new_role(
            at in 0..TEXT.chars().count(), cut in 0..8_usize, put in "\\PC{0,4}|[\n\"\\[\\]=#]",
        ) {
            let text: String = TEXT.chars().take(at).chain(put.chars()).chain(TEXT.chars().skip(at + cut)).collect();
            match parse(&text) {
                Ok(settings) => {
                    prop_assert!(settings.staff.values().flat_map(|rights| &rights.roles).all(|role| *role == Role::Responder));
                    prop_assert_eq!(origin(&settings.origin), Some(settings.origin));
                }
                Err(error) => prop_assert!(!error.contains("i-7"), "{}", error),
            }
        }
    }
}
