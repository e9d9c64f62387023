//! A Kustomize overlay over the shipped manifests, with its Secrets.

mod network;
mod overlay;

use std::path::Path;

use anyhow::Context as _;
use serde_json::json;

use super::bridge::{self, Layout};
use super::generated::Files;
use super::plan::{Plan, split_image};
use super::{Bureau, STAMPS_CA, console, shipped, subject_keys};
use crate::setup::{restic, write};
use network::port;
use overlay::{CONFIG_MAP, Overlay, SECRET};

/// The operator's file, which is written once.
const OWN: &str = "\
# Put your own patches and components here. `munimentd setup deploy` rewrites only generated/.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - generated
";
const RESIZED: &str = "--storage has changed: if this deployment is running, first do steps 1 and 2 of \
    \"Grow the volumes\" in docs/operate/deployment.md";

/// Returns the generated files, and the command that applies them. Lines of advice may follow the command.
pub(super) fn files(bureau: &Bureau<'_>, out: &Path) -> anyhow::Result<(Files, String)> {
    let plan = &bureau.plan;
    let image = plan.image.as_deref().and_then(split_image).context("Kubernetes needs --image")?;
    let default = format!("{}-jobs", image.0);
    let jobs_image = plan.jobs_image.as_deref().and_then(split_image).unwrap_or((&default, image.1));
    let proxy_image = plan.proxy_image.as_deref().and_then(split_image);

    let mut lines = vec![format!("kubectl apply --kustomize {}", out.display())];
    lines.extend(plan.is_resized.then(|| RESIZED.to_owned()));

    let mut overlay = member(bureau)?;
    overlay.image("muniment", image);
    overlay.image("muniment-jobs", jobs_image);
    network::connect_peers(bureau, &mut overlay)?;
    lines.extend(network::admit_clients(bureau, &mut overlay));

    copies(bureau, &mut overlay)?;
    services(bureau, &mut overlay)?;
    if let Some(image) = proxy_image.filter(|_| console::is_in(bureau.dir)) {
        overlay.image("oauth2-proxy", image);
        staff_console(bureau, &mut overlay)?;
    }
    set_storage(plan, &mut overlay);
    set_time_zone(plan, &mut overlay);

    let mut files = Files::default();
    let mut parts = vec!["member"];
    files.add_below("member", overlay.finish());
    if let Some(url) = &plan.stamps {
        files.add_below("stamps", stamps(bureau, url, jobs_image)?);
        parts.push("stamps");
    }
    files.add("kustomization.yaml", format!("resources: {}\n", json!(parts)));
    for (name, text) in shipped::starting_with("kustomize/").chain(shipped::starting_with("monitoring/")) {
        files.add(format!("manifests/{name}"), text);
    }

    if !out.join("kustomization.yaml").exists() {
        write(&out.join("kustomization.yaml"), OWN)?;
    }
    Ok((files, lines.join("\n")))
}

fn member(bureau: &Bureau<'_>) -> anyhow::Result<Overlay> {
    let plan = &bureau.plan;
    let metadata =
        json!({"name": plan.namespace(), "labels": {"pod-security.kubernetes.io/enforce": "restricted"}});
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata});

    let mut overlay = Overlay::new(plan.namespace());
    overlay.resource("namespace.yaml", namespace.to_string());
    overlay.push("resources", json!("../manifests/kustomize/base"));
    overlay.component("networkpolicy");
    if plan.monitoring {
        overlay.component("monitoring");
    }

    // A pod listens on the ports of its manifest.
    let settings = bureau.settings().filter(|(key, _)| !key.name.ends_with(".listen"));
    let mut literals: Vec<String> =
        settings.map(|(key, value)| format!("{}={value}", key.variable())).collect();
    let lists = bureau.revocation_lists()?;
    if !lists.0.is_empty() {
        literals.push("MUNIMENT_CRLS=/etc/muniment/crls".to_owned());
        overlay.mount(CONFIG_MAP, "muniment-crls", lists);
    }
    overlay.push(CONFIG_MAP, json!({"name": "muniment-settings", "behavior": "merge", "literals": literals}));

    overlay.mount(CONFIG_MAP, "muniment-founding", bureau.founding()?);
    overlay.mount(SECRET, "muniment-keys", bureau.signing_keys()?);
    overlay.mount(SECRET, "muniment-tls", bureau.identity("node")?);
    Ok(overlay)
}

/// The member's claim stays out of the overlay, so that deleting or pruning the overlay cannot delete its data.
fn set_storage(plan: &Plan, overlay: &mut Overlay) {
    let Some(size) = &plan.storage else { return };
    let request = "/spec/resources/requests/storage";
    let template = format!("/spec/volumeClaimTemplates/0{request}");

    overlay.replace(["StatefulSet", "muniment(-replica)?"], &template, &json!(size));
    overlay.replace(["PersistentVolumeClaim", "muniment-backup"], request, &json!(size));
}

/// Members and replicas use no local time, and a bridge takes its zones from its mappings.
fn set_time_zone(plan: &Plan, overlay: &mut Overlay) {
    let Some(zone) = &plan.time_zone else { return };
    let variables = json!([{"name": "TZ", "value": zone}]);

    overlay.add(
        ["Deployment", "muniment-(console|watcher)"],
        "/spec/template/spec/containers/0/env",
        &variables,
    );
    overlay.add(["CronJob", "muniment-backup"], "/spec/timeZone", &json!(zone));
}

fn copies(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    if bureau.plan.replica {
        overlay.component("replicas");
        overlay.mount(SECRET, "muniment-replica-tls", bureau.identity("replica/replica")?);
    }

    if let Some(repository) = bureau.plan.ledger_repository() {
        ["backup", "backup-secret", "offsite"].into_iter().for_each(|name| overlay.component(name));
        overlay.mount(SECRET, "muniment-backup-tls", bureau.identity("backup/backup")?);

        let mut settings = Files::default();
        for (name, content) in restic::job_files(bureau.dir, &repository)? {
            settings.add(name, content);
        }
        overlay.mount(SECRET, "muniment-restic", settings);

        let (scheme, rest) = repository.split_once("://").unwrap_or(("", &repository));
        let usual = if scheme.ends_with("http") { 80 } else { 443 };
        let port = rest.split('/').next().and_then(port).unwrap_or(usual);
        overlay.replace(["NetworkPolicy", "muniment-offsite"], "/spec/egress/0/ports/0/port", &json!(port));
    }
    Ok(())
}

fn endpoint(bureau: &Bureau<'_>) -> String {
    format!("muniment.{}.svc:7443", bureau.plan.namespace())
}

fn services(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    if bureau.plan.watcher {
        overlay.component("watcher");
        overlay.component("watcher-store");
        let context = bureau.context("watcher", &endpoint(bureau), "/tmp/client", None)?;
        overlay.restarting_secret("muniment-watcher", "muniment-watcher-client", context);
    }

    if bureau.plan.export {
        let context = bureau.context("export", &endpoint(bureau), "/var/lib/muniment/client", None)?;
        overlay.component("export");
        overlay.mount(SECRET, "muniment-export-client", context);
    }

    if bridge::is_in(bureau.dir) {
        let layout = Layout {
            state: "/var/lib/muniment/bridge",
            internal: "0.0.0.0:7452",
            identity: ["../client/tls.crt", "../client/tls.key"],
            secrets: "../keys",
        };
        let (public, secret) = bridge::files(bureau.dir, &layout)?;
        let key = Some("/etc/muniment/keys/import.key");
        let context = bureau.context("bridge", &endpoint(bureau), "/var/lib/muniment/client", key)?;
        overlay.component("bridge");
        overlay.restarting_config_map("muniment-bridge", public);
        overlay.mount(SECRET, "muniment-bridge-keys", secret);
        overlay.mount(SECRET, "muniment-bridge-client", context);
    }
    Ok(())
}

fn staff_console(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    let mut context = bureau.context("console", &endpoint(bureau), "/tmp/client", None)?;
    let keys_dir = bureau.plan.console_lookups().then(|| format!("/etc/muniment/{}", subject_keys::DIR));
    if let Some(keys_dir) = &keys_dir {
        mount_subject_keys(subject_keys::files(bureau.dir)?, keys_dir, &mut context, overlay);
    }

    let console::Deployed { console, proxy, ports: [public, provider] } =
        console::files(bureau.dir, context, Some(8443), keys_dir.as_deref(), "/var/lib/muniment")?;
    overlay.component("console");
    overlay.component("console-store");

    // A mounted Secret would follow a change only a minute or two later, which is long for a removal.
    overlay.restarting_secret("muniment-console", "muniment-console", console);
    overlay.restarting_secret("muniment-console", "muniment-console-proxy", proxy);

    overlay.replace(["Service", "muniment-console"], "/spec/ports/0/port", &json!(public));
    overlay.replace(["NetworkPolicy", "muniment-console"], "/spec/egress/0/ports/0/port", &json!(provider));
    Ok(())
}

/// Puts the citizens' tag keys into the console's Secret, and mounts them at `path` under their own names.
///
/// `kubectl apply` deletes no object, so a Secret of their own would outlive the operator's choice.
fn mount_subject_keys(keys: Files, path: &str, secret: &mut Files, overlay: &mut Overlay) {
    let mut items = Vec::new();
    for (file, content) in keys.0 {
        let name = subject_keys::name_in_secret(&file);
        items.push(json!({"key": name, "path": file}));
        secret.add(name, content);
    }

    let source = json!({"secretName": "muniment-console", "defaultMode": 0o400, "items": items});
    let volume = json!({"name": subject_keys::DIR, "secret": source});
    let mount = json!({"name": subject_keys::DIR, "mountPath": path, "readOnly": true});

    let console = ["Deployment", "muniment-console"];
    overlay.add(console, "/spec/template/spec/volumes/-", &volume);
    overlay.add(console, "/spec/template/spec/containers/0/volumeMounts/-", &mount);
}

/// The job that calls the internet has a namespace of its own.
fn stamps(bureau: &Bureau<'_>, url: &str, image: (&str, &str)) -> anyhow::Result<Files> {
    let mut overlay = Overlay::new(&format!("{}-timestamp", bureau.plan.namespace()));
    for (_, text) in shipped::starting_with("timestamp/cronjob.yaml") {
        overlay.resource("cronjob.yaml", text);
    }
    overlay.image("muniment-timestamp", image);
    let mut files = bureau.context("timestamp", &endpoint(bureau), "/tmp/client", None)?;
    files.copy(STAMPS_CA, &bureau.dir.join(STAMPS_CA))?;
    overlay.mount(SECRET, "muniment-timestamp", files);
    overlay.variables("muniment-timestamp", bureau.stamp_settings(url));
    Ok(overlay.finish())
}
