//! Configuration values by key, each with its origin. Later layers override earlier ones.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context as _, bail};

use super::keys::{Form, KEYS, Key};
use crate::access;

/// A key that is ignored. Releases up to 0.6.0 wrote it into settings files, which must still open.
const RETIRED_KEY: &str = "rollback_check";
/// The variable of [`RETIRED_KEY`], which `setup deploy` of those releases copied into manifests.
const RETIRED_VARIABLE: &str = "MUNIMENT_ROLLBACK_CHECK";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Default,
    File(PathBuf),
    Variable(String),
    Flag,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File(path) => write!(f, "{}", path.display()),
            Self::Variable(name) => f.write_str(name),
            Self::Flag => f.write_str("flag"),
        }
    }
}

/// Every value that was given or has a default, and the configuration file.
#[derive(Clone, Debug)]
pub(crate) struct Layers(BTreeMap<&'static str, (String, Origin)>, Option<PathBuf>);

impl Layers {
    /// Loads the defaults, then a file, then the environment, then flags (`name=value`). Fails on an unknown
    /// key or a value of the wrong form, and names its origin.
    pub(crate) fn load(
        file: Option<&Path>,
        variables: impl Iterator<Item = (String, String)>,
        flags: &[String],
    ) -> anyhow::Result<Self> {
        let mut layers = Self(BTreeMap::new(), file.map(Path::to_owned));

        for key in KEYS {
            if let Some(default) = key.default {
                layers.set(key.name, default.to_owned(), Origin::Default)?;
            }
        }

        if let Some(path) = file {
            layers.load_file(path)?;
        }

        for (variable, value) in variables.filter(|(variable, _)| variable != RETIRED_VARIABLE) {
            if let Some(key) = KEYS.iter().find(|key| key.variable() == variable) {
                layers.set(key.name, value, Origin::Variable(variable))?;
            } else if variable.starts_with("MUNIMENT_") && !is_foreign(&variable) {
                bail!(
                    "environment variable {variable} matches no configuration key; `munimentd config \
                     default` lists the keys"
                );
            }
        }

        for flag in flags {
            let (name, value) =
                flag.split_once('=').with_context(|| format!("--set {flag}: expected name=value"))?;
            layers.set(name, value.to_owned(), Origin::Flag)?;
        }

        Ok(layers)
    }

    fn load_file(&mut self, path: &Path) -> anyhow::Result<()> {
        access::check_readable(std::iter::once((path.to_owned(), &path.to_owned())))?;
        let text =
            muniment_io::read_small_text(path).with_context(|| format!("cannot read {}", path.display()))?;
        let mut table: toml::Table = text.parse().with_context(|| format!("{}: not TOML", path.display()))?;
        table.remove(RETIRED_KEY);

        let origin = Origin::File(path.to_owned());
        for (name, value) in table {
            match (Key::find(&name), value) {
                (None, toml::Value::Table(inner)) => {
                    for (inner_name, value) in inner {
                        self.set(&format!("{name}.{inner_name}"), flatten(&value), origin.clone())?;
                    }
                }
                (_, value) => self.set(&name, flatten(&value), origin.clone())?,
            }
        }

        Ok(())
    }

    fn set(&mut self, name: &str, value: String, origin: Origin) -> anyhow::Result<()> {
        let Some(key) = Key::find(name) else {
            bail!("{origin}: unknown key {name:?}; `munimentd config default` lists them");
        };
        if !key.accepts(&value) {
            bail!("{origin}: {name} = {value:?} is not {}", key.expected());
        }
        self.0.insert(key.name, (value, origin));
        Ok(())
    }

    pub(crate) fn require(&self, name: &str) -> anyhow::Result<&str> {
        let value = self.0.get(name).map(|(value, _)| value.as_str());
        value.with_context(|| {
            let variable = Key::find(name).map(Key::variable).unwrap_or_default();
            format!(
                "{name} is not set; set it in the configuration file, in {variable}, or with --set {name}=..."
            )
        })
    }

    pub(crate) fn parse<T: FromStr>(&self, name: &str) -> anyhow::Result<T>
    where
        T::Err: std::error::Error + Send + Sync + 'static,
    {
        let value = self.require(name)?;
        value.parse().with_context(|| format!("{name} = {value:?}{}", self.whence(name)))
    }

    /// Where a value comes from, for an error.
    pub(crate) fn whence(&self, name: &str) -> String {
        self.0.get(name).map_or_else(String::new, |(_, origin)| format!(" (from {origin})"))
    }

    /// Whether a key is set explicitly, even if to its default value.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|(_, origin)| *origin != Origin::Default)
    }

    /// The configuration file, unless a variable or a flag overrides this key.
    pub(crate) fn deciding_file(&self, name: &str) -> Option<&Path> {
        let is_overridden = matches!(self.0.get(name), Some((_, Origin::Variable(_) | Origin::Flag)));
        self.1.as_deref().filter(|_| !is_overridden)
    }

    /// Every value with its origin, in the order of the table.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&'static Key, Option<&(String, Origin)>)> {
        KEYS.iter().map(|key| (key, self.0.get(key.name)))
    }
}

/// Converts a TOML value to the text form that flags and variables use.
fn flatten(value: &toml::Value) -> String {
    match value {
        toml::Value::String(text) => text.clone(),
        toml::Value::Array(items) => items.iter().map(flatten).collect::<Vec<_>>().join(","),
        toml::Value::Table(table) => {
            let pairs: Vec<String> =
                table.iter().map(|(name, value)| format!("{name}={}", flatten(value))).collect();
            pairs.join(",")
        }
        other => other.to_string(),
    }
}

/// The default file: every key with its meaning, those without a default commented out.
pub(crate) fn default_file() -> String {
    let mut text = String::from(
        "# Configuration of munimentd. Environment variables and --set name=value override this file.\n",
    );

    let mut table = "";
    for key in KEYS {
        let (of, name) = key.name.split_once('.').unwrap_or(("", key.name));
        if of != table {
            text.push_str(&format!("\n[{of}]\n"));
            table = of;
        }

        text.push_str(&format!("\n# {}\n# {}; {}\n", key.help, key.expected(), key.variable()));
        match key.default {
            None => text.push_str(&format!("#{name} =\n")),
            Some(default) => text.push_str(&format!("{name} = {}\n", to_toml(key.form, default))),
        }
    }

    text
}

fn to_toml(form: Form, value: &str) -> String {
    match form {
        Form::Number | Form::Boolean => value.to_owned(),
        Form::Paths | Form::Addresses if value.is_empty() => "{}".to_owned(),
        _ => toml::Value::String(value.to_owned()).to_string(),
    }
}

/// Whether a variable is meant for others: `muniment`, the build and the tests, or one that Kubernetes sets
/// in every pod beside a Service named `muniment*`. Cargo passes `MUNIMENT_BUILD_*` to programs that it runs.
fn is_foreign(variable: &str) -> bool {
    let is_of_service =
        ["_SERVICE_HOST", "_SERVICE_PORT", "_PORT_"].iter().any(|part| variable.contains(part));
    is_of_service
        || variable.ends_with("_PORT")
        || variable.starts_with("MUNIMENT_BUILD_")
        || ["MUNIMENT_CONFIG", "MUNIMENT_CONTEXT", "MUNIMENT_COMMIT", "MUNIMENT_PUBLIC_DATA"]
            .contains(&variable)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(file: Option<&str>, variables: &[(&str, &str)], flags: &[&str]) -> anyhow::Result<Layers> {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("munimentd.toml");
        if let Some(text) = file {
            std::fs::write(&path, text).expect("the file is written");
        }
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let flags: Vec<String> = flags.iter().map(|flag| (*flag).to_owned()).collect();
        Layers::load(file.map(|_| path.as_path()), variables, &flags)
    }

    #[test]
    fn a_flag_wins_over_a_variable_over_a_file_over_a_default_key_by_key() {
        let file = "node = 1\nnetwork = \"wan\"\n[peer]\nlisten = \"127.0.0.1:1\"\naddresses = {2 = \"b:2\", 3 = \"c:3\"}\n";
        let variables = [("MUNIMENT_NODE", "2"), ("MUNIMENT_PEER_LISTEN", "127.0.0.1:2"), ("PATH", "/bin")];
        let layers = load(Some(file), &variables, &["node=3"]).expect("it holds");
        let of = |name| layers.require(name).expect("it is set");
        assert_eq!((of("node"), of("peer.listen"), of("network")), ("3", "127.0.0.1:2", "wan"));
        assert_eq!((of("peer.addresses"), of("seal_interval_ms")), ("2=b:2,3=c:3", "200"));
        assert_eq!(layers.0["node"].1, Origin::Flag);
        assert!(matches!(layers.0["network"].1, Origin::File(_)));
    }

    #[test]
    fn variables_of_other_programs_are_ignored() {
        let others = [
            "CONFIG",
            "CONTEXT",
            "COMMIT",
            "BUILD_VERSION",
            "PUBLIC_DATA",
            "SERVICE_HOST",
            "SERVICE_PORT_CLIENT",
            "PORT",
            "PORT_7443_TCP_ADDR",
            "PEER_SERVICE_HOST",
        ];
        for name in others {
            let variable = format!("MUNIMENT_{name}");
            assert!(load(None, &[(&variable, "tcp://10.96.0.7:7443")], &[]).is_ok(), "{variable}");
        }
    }

    #[test]
    fn stored_files_and_manifests_with_the_retired_key_open() {
        let file = "rollback_check = \"all\"\nnode = 2\n";
        let layers = load(Some(file), &[("MUNIMENT_ROLLBACK_CHECK", "all")], &[]).expect("both are ignored");

        assert_eq!(layers.require("node").expect("the other keys count"), "2");
        assert!(layers.values().all(|(key, _)| key.name != "rollback_check"));
    }

    #[test]
    fn unknown_keys_and_wrong_values_are_refused_with_their_origin() {
        let refused = |result: anyhow::Result<Layers>, words: &[&str]| {
            let text = format!("{:#}", result.expect_err("it is refused"));
            assert!(words.iter().all(|word| text.contains(word)), "{text}");
        };
        refused(load(Some("nod = 1\n"), &[], &[]), &["munimentd.toml", "unknown key", "nod"]);
        refused(load(Some("[peer]\nlissten = \"x\"\n"), &[], &[]), &["unknown key", "peer.lissten"]);
        refused(load(Some("node = \"one\"\n"), &[], &[]), &["node", "one", "number"]);
        refused(load(Some("node = \n"), &[], &[]), &["not TOML"]);
        refused(load(None, &[("MUNIMENT_NOD", "1")], &[]), &["MUNIMENT_NOD", "matches no configuration key"]);
        refused(load(None, &[("MUNIMENT_NETWORK", "moon")], &[]), &["MUNIMENT_NETWORK", "lan, wan"]);
        refused(load(None, &[], &["node"]), &["name=value"]);
        let layers = load(None, &[], &[]).expect("defaults hold");
        let text = layers.require("data").expect_err("it has no default").to_string();
        assert!(text.contains("MUNIMENT_DATA") && text.contains("--set data="), "{text}");
    }

    #[test]
    fn the_default_file_says_what_the_defaults_are() {
        let layers = load(Some(&default_file()), &[], &[]).expect("the default file is valid");
        let defaults = load(None, &[], &[]).expect("defaults hold");
        for ((key, from_file), (_, default)) in layers.values().zip(defaults.values()) {
            assert_eq!(from_file.map(|(value, _)| value), default.map(|(value, _)| value), "{}", key.name);
        }
    }
}
