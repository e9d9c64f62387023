# Makes ../watcher follow the ledger into a store on a volume: see docs/operate/monitoring.md#stores.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - volume.yaml
patches:
  - target: { kind: Deployment, name: muniment-watcher }
    path: patch.yaml
