//! A source: one log, with its mapping, its token and its check.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use http::HeaderName;
use muniment_core::{Kind, LeafIndex};
use muniment_log_parser::{Import, Mapping};

use crate::check::Mark;
use crate::config::{Config, Gateway, Mode, SourceCheckConfig, SourceConfig};
use crate::envelope::Envelope;
use crate::error::BridgeError;
use crate::secrets::Tokens;
use crate::tables::{ACCOUNTS, Lookup, ROUTES};

/// The field of the log row whose value is looked up in the table of accounts.
const ACCOUNT_FIELD: &str = "user";

/// The sources by name.
pub(crate) type Sources = BTreeMap<String, Arc<Source>>;

pub(crate) struct Source {
    pub(crate) name: String,
    pub(crate) context: Option<String>,
    pub(crate) mapping: Arc<Mapping>,
    pub(crate) citations: BTreeMap<String, LeafIndex>,
    pub(crate) envelope: Envelope,
    /// Absent if the bridge has no intake.
    pub(crate) tokens: Option<Tokens>,
    /// The tag key directory, if the intake's mapping tags persons.
    pub(crate) tag_keys: Option<PathBuf>,
    pub(crate) check: Option<SourceCheck>,
}

/// How a check request becomes a row.
pub(crate) struct SourceCheck {
    pub(crate) mode: Mode,
    pub(crate) gateway: Gateway,
    pub(crate) allow_in_paths: Vec<Mark>,
    pub(crate) mapping: Arc<Mapping>,
    pub(crate) route_field: String,
    pub(crate) headers: Vec<(String, HeaderName)>,
    pub(crate) tables: Vec<Arc<Lookup>>,
}

impl Source {
    /// Reads each source's files, and refuses what would record or decide wrongly.
    pub(crate) fn load_all<E: Display>(
        config: &Config,
        read_mapping: &dyn Fn(&Path, &Path) -> Result<Mapping, E>,
    ) -> Result<Sources, BridgeError> {
        let load = |(name, source): (&String, &SourceConfig)| {
            let loaded = read_mapping(&config.dir, &source.mapping)
                .map_err(|error| error.to_string())
                .and_then(|mapping| Self::new(name, source, mapping, config));
            let loaded = loaded.map_err(|what| BridgeError::config(format!("sources.{name}"), what))?;
            Ok((name.clone(), Arc::new(loaded)))
        };
        config.sources.iter().map(load).collect()
    }

    fn new(name: &str, source: &SourceConfig, mapping: Mapping, config: &Config) -> Result<Self, String> {
        let mapping = match &source.terminal {
            Some(terminal) => mapping.with_terminal(terminal),
            None => mapping,
        };

        let is_transfer = matches!(mapping.kind(), Kind::AccessExecuted | Kind::DataDelivered);
        let faults = [
            (
                !is_transfer,
                "its `kind` must be access_executed or data_delivered: load other kinds with `record import`",
            ),
            (
                mapping.reads_csv(),
                "it reads CSV, whose rows need their header: log JSON, or use `record import`",
            ),
            (
                !mapping.reads_exchange_ids(),
                "it takes no `exchange` from the row, so a redelivered row would be written again: log a \
                 request ID such as nginx's $request_id, or the shipper's file offset with the time",
            ),
            (mapping.needs_terminal(), "its rows do not name their server: set `terminal`"),
            (
                config.intake.is_some() && mapping.needs_tag_keys() != source.tag_keys.is_some(),
                "`subject_tags` in it and `tag_keys` here need each other: set both, or neither",
            ),
            (source.envelope.has_objects() && !mapping.reads_json(), "this `envelope` needs a JSON `format`"),
        ];
        if let Some((_, what)) = faults.iter().find(|(applies, _)| *applies) {
            return Err(format!("the mapping {} cannot be used, because {what}", source.mapping.display()));
        }
        if let Some(cited) = mapping.required_citations().find(|name| !source.cite.contains_key(*name)) {
            return Err(format!("the mapping cites {cited:?}: set `cite.{cited}` to that leaf's index"));
        }

        if source.check.is_some() && !mapping.reads_checks() {
            tracing::warn!(
                source = name,
                "the mapping has no `check`, so a request that the check allows can be flagged: update the \
                 mapping and the gateway's log as in examples/gateway"
            );
        }
        if config.intake.is_some() && mapping.reads_container_log() {
            tracing::warn!(
                source = name,
                "a line whose parts arrive in two bodies is rejected: let the shipper join the parts, and \
                 remove `container` from the mapping"
            );
        }

        let tokens = match &source.token_file {
            _ if config.intake.is_none() => None,
            Some(file) => Some(Tokens::open(config.dir.join(file))?),
            None => return Err("set `token_file`; `openssl rand -hex 32` prints a token".to_owned()),
        };

        Ok(Self {
            name: name.to_owned(),
            context: source.context.clone(),
            citations: source.cite.iter().map(|(name, leaf)| (name.clone(), LeafIndex(*leaf))).collect(),
            envelope: source.envelope,
            tokens,
            tag_keys: config.intake.as_ref().and(source.tag_keys.as_ref()).map(|dir| config.dir.join(dir)),
            check: source
                .check
                .as_ref()
                .map(|check| SourceCheck::new(check, &mapping, &config.dir))
                .transpose()?,
            mapping: Arc::new(mapping),
        })
    }

    /// The parameters for this source's rows, given those that all sources share.
    pub(crate) fn import(&self, shared: &Arc<Import>) -> Arc<Import> {
        if self.citations.is_empty() {
            return Arc::clone(shared);
        }
        Arc::new(Import { citations: self.citations.clone(), ..Import::clone(shared) })
    }
}

impl SourceCheck {
    fn new(check: &SourceCheckConfig, mapping: &Mapping, dir: &Path) -> Result<Self, String> {
        if check.headers.contains_key(&check.route) {
            return Err(format!(
                "check: {:?} is both the route and a header: remove the header",
                check.route
            ));
        }
        if check.accounts.is_some() && !check.headers.contains_key(ACCOUNT_FIELD) {
            return Err(format!(
                "check.accounts: set `check.headers.{ACCOUNT_FIELD}` to the header with the account"
            ));
        }

        let files =
            [(&ROUTES, check.route.as_str(), &check.routes), (&ACCOUNTS, ACCOUNT_FIELD, &check.accounts)];
        let open = |(shape, key, file): (_, _, &Option<PathBuf>)| {
            Some(Lookup::open(shape, key, dir.join(file.as_ref()?)).map(Arc::new))
        };
        let tables = files.into_iter().filter_map(open).collect::<Result<Vec<_>, _>>()?;

        let given = check
            .headers
            .keys()
            .chain([&check.route])
            .filter(|field| tables.iter().all(|table| table.key != **field));
        let fields: Vec<&str> = given
            .map(String::as_str)
            .chain(tables.iter().flat_map(|table| table.shape.fields).copied())
            .collect();

        let header = |(field, name): (&String, &String)| {
            let parsed =
                name.parse().map_err(|_| format!("check.headers.{field}: {name:?} is no header name"));
            Ok((field.clone(), parsed?))
        };

        Ok(Self {
            mode: check.mode()?,
            gateway: check.gateway,
            allow_in_paths: check.allow_in_paths.clone(),
            mapping: Arc::new(mapping.for_planned(&fields).map_err(|what| format!("check: {what}"))?),
            route_field: check.route.clone(),
            headers: check.headers.iter().map(header).collect::<Result<_, String>>()?,
            tables,
        })
    }
}
