//! One directory of manifests, for one namespace.

use muniment_core::Suite;
use serde_json::{Value, json};

use crate::setup::deploy::generated::Files;

pub(super) const SECRET: &str = "secretGenerator";
pub(super) const CONFIG_MAP: &str = "configMapGenerator";

/// The kind of the objects to patch, and a regular expression for their names. It may match none.
pub(super) type Target<'a> = [&'a str; 2];

pub(super) struct Overlay {
    files: Files,
    kustomization: Value,
}

impl Overlay {
    pub(super) fn new(namespace: &str) -> Self {
        let kustomization = json!({
            "apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization", "namespace": namespace,
        });
        Self { files: Files::default(), kustomization }
    }

    pub(super) fn push(&mut self, list: &str, item: Value) {
        match &mut self.kustomization[list] {
            Value::Array(items) => items.push(item),
            absent => *absent = json!([item]),
        }
    }

    pub(super) fn resource(&mut self, file: &str, manifest: impl Into<Vec<u8>>) {
        self.files.add(file, manifest);
        self.push("resources", json!(file));
    }

    pub(super) fn component(&mut self, name: &str) {
        self.push("components", json!(format!("../manifests/kustomize/components/{name}")));
    }

    /// Adds a Secret or a ConfigMap whose changes reach running pods.
    pub(super) fn mount(&mut self, generator: &str, name: &str, files: Files) {
        self.generate(generator, name, files, &json!({"disableNameSuffixHash": true}));
    }

    /// Adds a ConfigMap that gets a new name with each change, which restarts its pods.
    pub(super) fn restarting_config_map(&mut self, name: &str, files: Files) {
        self.generate(CONFIG_MAP, name, files, &json!({"disableNameSuffixHash": false}));
    }

    /// Adds a Secret whose changes restart a Deployment.
    ///
    /// With a new name for each change, all earlier keys would stay in the cluster. So the name is fixed, and
    /// the pods carry the content's digest. That is a label, because an operator's patch that adds annotations
    /// or variables often replaces all of them.
    pub(super) fn restarting_secret(&mut self, deployment: &str, name: &str, files: Files) {
        let parts: Vec<&[u8]> =
            files.0.iter().flat_map(|(file, content)| [file.as_bytes(), content.as_slice()]).collect();
        let digest = Suite::Sha256.hash(&parts).to_string();

        let label = format!("/spec/template/metadata/labels/{name}");
        self.add(["Deployment", deployment], &label, &json!(format!("sha256-{digest:.16}")));
        self.mount(SECRET, name, files);
    }

    fn generate(&mut self, generator: &str, name: &str, files: Files, options: &Value) {
        let paths: Vec<String> = files.0.keys().map(|file| format!("{name}/{file}")).collect();
        self.push(generator, json!({"name": name, "files": paths, "options": options}));
        self.files.add_below(name, files);
    }

    pub(super) fn variables(&mut self, name: &str, lines: String) {
        self.files.add(format!("{name}.env"), lines);
        self.push(CONFIG_MAP, json!({"name": name, "envs": [format!("{name}.env")]}));
    }

    /// Sets a field, or appends to a list if the path ends with `/-`.
    pub(super) fn add(&mut self, target: Target<'_>, path: &str, value: &Value) {
        self.patch(target, "add", path, value);
    }

    /// Changes a field that the shipped manifest has.
    pub(super) fn replace(&mut self, target: Target<'_>, path: &str, value: &Value) {
        self.patch(target, "replace", path, value);
    }

    fn patch(&mut self, [kind, name]: Target<'_>, operation: &str, path: &str, value: &Value) {
        let patch = json!([{"op": operation, "path": path, "value": value}]).to_string();
        self.push("patches", json!({"target": {"kind": kind, "name": name}, "patch": patch}));
    }

    pub(super) fn image(&mut self, placeholder: &str, (name, tag): (&str, &str)) {
        self.push("images", json!({"name": placeholder, "newName": name, "newTag": tag}));
    }

    pub(super) fn finish(mut self) -> Files {
        self.files.add("kustomization.yaml", format!("{:#}\n", self.kustomization));
        self.files
    }
}
