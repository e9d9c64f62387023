//! The files of `deploy/`, built in so that a deployment always has those of its program's release.

macro_rules! shipped {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("../../../../../deploy/", $name)))),*]
    };
}

const FILES: &[(&str, &str)] = shipped![
    "console/oauth2-proxy.toml",
    "jobs/muniment-offsite.sh",
    "kustomize/base/disruption.yaml",
    "kustomize/base/kustomization.yaml",
    "kustomize/base/member.yaml",
    "kustomize/base/services.yaml",
    "kustomize/components/autoscaler/autoscaler.yaml",
    "kustomize/components/autoscaler/kustomization.yaml",
    "kustomize/components/backup-secret/kustomization.yaml",
    "kustomize/components/backup-secret/patch.yaml",
    "kustomize/components/backup/cronjob.yaml",
    "kustomize/components/backup/kustomization.yaml",
    "kustomize/components/backup/volume.yaml",
    "kustomize/components/bridge/bridge.yaml",
    "kustomize/components/bridge/kustomization.yaml",
    "kustomize/components/bridge/policy.yaml",
    "kustomize/components/bridge/service.yaml",
    "kustomize/components/console-store/kustomization.yaml",
    "kustomize/components/console-store/patch.yaml",
    "kustomize/components/console-store/volume.yaml",
    "kustomize/components/console/console.yaml",
    "kustomize/components/console/kustomization.yaml",
    "kustomize/components/console/policy.yaml",
    "kustomize/components/console/service.yaml",
    "kustomize/components/export/cronjob.yaml",
    "kustomize/components/export/kustomization.yaml",
    "kustomize/components/export/volume.yaml",
    "kustomize/components/monitoring/kustomization.yaml",
    "kustomize/components/monitoring/podmonitor.yaml",
    "kustomize/components/networkpolicy/kustomization.yaml",
    "kustomize/components/networkpolicy/policy.yaml",
    "kustomize/components/networkpolicy/replicas.yaml",
    "kustomize/components/offsite/kustomization.yaml",
    "kustomize/components/offsite/patch.yaml",
    "kustomize/components/offsite/policy.yaml",
    "kustomize/components/replicas/disruption.yaml",
    "kustomize/components/replicas/kustomization.yaml",
    "kustomize/components/replicas/replicas.yaml",
    "kustomize/components/replicas/service.yaml",
    "kustomize/components/restore/kustomization.yaml",
    "kustomize/components/restore/patch.yaml",
    "kustomize/components/scale-by-reads/kustomization.yaml",
    "kustomize/components/scale-by-reads/patch.yaml",
    "kustomize/components/watcher-store/kustomization.yaml",
    "kustomize/components/watcher-store/patch.yaml",
    "kustomize/components/watcher-store/volume.yaml",
    "kustomize/components/watcher/kustomization.yaml",
    "kustomize/components/watcher/watcher.yaml",
    "monitoring/alerts.yaml",
    "monitoring/dashboard.json",
    "monitoring/kustomization.yaml",
    "systemd/install.sh",
    "systemd/muniment-backup.service",
    "systemd/muniment-backup.timer",
    "systemd/muniment-bridge.service",
    "systemd/muniment-console-proxy.service",
    "systemd/muniment-console.service",
    "systemd/muniment-export.service",
    "systemd/muniment-export.timer",
    "systemd/muniment-replica.service",
    "systemd/muniment-watcher.service",
    "systemd/muniment.service",
    "timestamp/cronjob.yaml",
    "timestamp/muniment-timestamp.service",
    "timestamp/muniment-timestamp.sh",
    "timestamp/muniment-timestamp.timer",
];

/// The paths and contents of the files whose paths start with `prefix`.
pub(super) fn starting_with(prefix: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().copied().filter(move |(name, _)| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_directory_of_manifests_is_built_in_whole() {
        let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy"));
        for (name, _) in starting_with("kustomize/") {
            let (dir, _) = name.rsplit_once('/').unwrap();
            let count = starting_with(&format!("{dir}/")).count();
            assert_eq!(root.join(dir).read_dir().unwrap().count(), count, "{dir}");
        }
    }
}
