//! A Kustomize overlay over the shipped manifests, with its Secrets.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::bridge::{self, Layout};
use super::generated::Files;
use super::plan::split_image;
use super::{Bureau, STAMPS_CA, console, shipped};
use crate::setup::{host, restic, write};

/// The operator's file, which is written once.
const OWN: &str = "\
# Put your own patches and components here. `munimentd setup deploy` rewrites only generated/.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - generated
";
const SECRET: &str = "secretGenerator";
const CONFIG_MAP: &str = "configMapGenerator";

/// One directory of manifests, for one namespace.
struct Overlay {
    files: Files,
    kustomization: Value,
}

impl Overlay {
    fn new(namespace: &str) -> Self {
        let kustomization = json!({
            "apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization", "namespace": namespace,
        });
        Self { files: Files::default(), kustomization }
    }

    fn push(&mut self, list: &str, item: Value) {
        match &mut self.kustomization[list] {
            Value::Array(items) => items.push(item),
            absent => *absent = json!([item]),
        }
    }

    fn component(&mut self, name: &str) {
        self.push("components", json!(format!("../manifests/kustomize/components/{name}")));
    }

    /// Adds a Secret or a ConfigMap. With `restarts`, a change gives it a new name, and so restarts its pods.
    fn mount(&mut self, generator: &str, name: &str, files: Files, restarts: bool) {
        let paths: Vec<String> = files.0.keys().map(|file| format!("{name}/{file}")).collect();
        self.push(
            generator,
            json!({"name": name, "files": paths, "options": {"disableNameSuffixHash": !restarts}}),
        );
        self.files.add_below(name, files);
    }

    fn variables(&mut self, name: &str, lines: String) {
        self.files.add(format!("{name}.env"), lines);
        self.push(CONFIG_MAP, json!({"name": name, "envs": [format!("{name}.env")]}));
    }

    fn patch(&mut self, [kind, name]: [&str; 2], path: &str, value: Value) {
        let op = if path.ends_with("/-") || path == "/spec/type" { "add" } else { "replace" };
        let patch = json!([{"op": op, "path": path, "value": value}]).to_string();
        self.push("patches", json!({"target": {"kind": kind, "name": name}, "patch": patch}));
    }

    fn image(&mut self, placeholder: &str, (name, tag): (&str, &str)) {
        self.push("images", json!({"name": placeholder, "newName": name, "newTag": tag}));
    }

    fn finish(mut self) -> Files {
        self.files.add("kustomization.yaml", format!("{:#}\n", self.kustomization));
        self.files
    }
}

/// Returns the generated files, and the command that applies them.
pub(super) fn files(bureau: &Bureau<'_>, out: &Path) -> anyhow::Result<(Files, String)> {
    let (plan, mut files) = (&bureau.plan, Files::default());
    let image = plan.image.as_deref().and_then(split_image).context("Kubernetes needs --image")?;
    let default = format!("{}-jobs", image.0);
    let jobs_image = plan.jobs_image.as_deref().and_then(split_image).unwrap_or((&default, image.1));
    let mut overlay = member(bureau)?;
    overlay.image("muniment", image);
    overlay.image("muniment-jobs", jobs_image);
    copies(bureau, &mut overlay)?;
    services(bureau, &mut overlay)?;
    if let Some(image) =
        plan.proxy_image.as_deref().and_then(split_image).filter(|_| console::is_in(bureau.dir))
    {
        overlay.image("oauth2-proxy", image);
        staff_console(bureau, &mut overlay)?;
    }
    files.add_below("member", overlay.finish());
    let mut parts = vec!["member"];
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
    Ok((files, format!("kubectl apply --kustomize {}", out.display())))
}

fn port(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

fn member(bureau: &Bureau<'_>) -> anyhow::Result<Overlay> {
    let (plan, peer) = (&bureau.plan, &bureau.own.contact.peer_address);
    let (mut overlay, lists) = (Overlay::new(plan.namespace()), bureau.revocation_lists()?);
    let metadata =
        json!({"name": plan.namespace(), "labels": {"pod-security.kubernetes.io/enforce": "restricted"}});
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata});
    overlay.files.add("namespace.yaml", namespace.to_string());
    overlay.kustomization["resources"] = json!(["namespace.yaml", "../manifests/kustomize/base"]);
    overlay.component("networkpolicy");
    if plan.monitoring {
        overlay.component("monitoring");
    }
    // A pod listens on the ports of its manifest.
    let settings = bureau.settings().filter(|(key, _)| !key.name.ends_with(".listen"));
    let mut literals: Vec<String> =
        settings.map(|(key, value)| format!("{}={value}", key.variable())).collect();
    if !lists.0.is_empty() {
        literals.push("MUNIMENT_CRLS=/etc/muniment/crls".to_owned());
        overlay.mount(CONFIG_MAP, "muniment-crls", lists, false);
    }
    overlay.push(CONFIG_MAP, json!({"name": "muniment-settings", "behavior": "merge", "literals": literals}));
    overlay.mount(CONFIG_MAP, "muniment-founding", bureau.founding()?, false);
    overlay.mount(SECRET, "muniment-keys", bureau.signing_keys()?, false);
    overlay.mount(SECRET, "muniment-tls", bureau.identity("node")?, false);
    if !host(peer).trim_end_matches(".cluster.local").ends_with(".svc") {
        overlay.patch(["Service", "muniment-peer"], "/spec/type", json!("LoadBalancer"));
    }
    overlay.patch(["Service", "muniment-peer"], "/spec/ports/0/port", json!(port(peer)));
    let ports: BTreeSet<u16> =
        bureau.roster.nodes().filter_map(|it| port(&it.contact.peer_address)).collect();
    for port in ports.into_iter().filter(|port| *port != 7444) {
        overlay.patch(["NetworkPolicy", "muniment"], "/spec/egress/1/ports/-", json!({"port": port}));
    }
    if let Some(size) = &plan.storage {
        let request = "/spec/resources/requests/storage";
        overlay.patch(
            ["StatefulSet", "muniment(-replica)?"],
            &format!("/spec/volumeClaimTemplates/0{request}"),
            json!(size),
        );
        overlay.patch(["PersistentVolumeClaim", "muniment-backup"], request, json!(size));
    }
    Ok(overlay)
}

fn copies(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    if bureau.plan.replica {
        overlay.component("replicas");
        overlay.mount(SECRET, "muniment-replica-tls", bureau.identity("replica/replica")?, false);
    }
    if let Some(repository) = bureau.plan.ledger_repository() {
        ["backup", "backup-secret", "offsite"].into_iter().for_each(|name| overlay.component(name));
        overlay.mount(SECRET, "muniment-backup-tls", bureau.identity("backup/backup")?, false);
        let mut settings = Files::default();
        settings.add("restic.env", restic::ledger_variables(bureau.dir, &repository)?);
        overlay.mount(SECRET, "muniment-restic", settings, false);
        let (scheme, rest) = repository.split_once("://").unwrap_or(("", &repository));
        let usual = if scheme.ends_with("http") { 80 } else { 443 };
        let port = rest.split('/').next().and_then(port).unwrap_or(usual);
        overlay.patch(["NetworkPolicy", "muniment-offsite"], "/spec/egress/0/ports/0/port", json!(port));
    }
    Ok(())
}

fn endpoint(bureau: &Bureau<'_>) -> String {
    format!("muniment.{}.svc:7443", bureau.plan.namespace())
}

fn services(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    if bureau.plan.watcher {
        overlay.component("watcher");
        let context = bureau.context("watcher", &endpoint(bureau), "/tmp/client", None)?;
        overlay.mount(SECRET, "muniment-watcher-client", context, true);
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
        overlay.mount(CONFIG_MAP, "muniment-bridge", public, true);
        overlay.mount(SECRET, "muniment-bridge-keys", secret, false);
        overlay.mount(SECRET, "muniment-bridge-client", context, false);
    }
    Ok(())
}

fn staff_console(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    let context = bureau.context("console", &endpoint(bureau), "/tmp/client", None)?;
    let console::Deployed { console, proxy, ports: [public, provider] } =
        console::files(bureau.dir, context, Some(8443))?;
    overlay.component("console");
    // A mounted Secret would follow a change only a minute or two later, which is long for a removal.
    overlay.mount(SECRET, "muniment-console", console, true);
    overlay.mount(SECRET, "muniment-console-proxy", proxy, true);
    overlay.patch(["Service", "muniment-console"], "/spec/ports/0/port", json!(public));
    overlay.patch(["NetworkPolicy", "muniment-console"], "/spec/egress/0/ports/0/port", json!(provider));
    Ok(())
}

/// The job that calls the internet has a namespace of its own.
fn stamps(bureau: &Bureau<'_>, url: &str, image: (&str, &str)) -> anyhow::Result<Files> {
    let mut overlay = Overlay::new(&format!("{}-timestamp", bureau.plan.namespace()));
    for (_, text) in shipped::starting_with("timestamp/cronjob.yaml") {
        overlay.files.add("cronjob.yaml", text);
    }
    overlay.push("resources", json!("cronjob.yaml"));
    overlay.image("muniment-timestamp", image);
    let mut files = bureau.context("timestamp", &endpoint(bureau), "/tmp/client", None)?;
    files.copy(STAMPS_CA, &bureau.dir.join(STAMPS_CA))?;
    overlay.mount(SECRET, "muniment-timestamp", files, false);
    overlay.variables("muniment-timestamp", bureau.stamp_settings(url));
    Ok(overlay.finish())
}
