# Makes ../console follow the ledger into a store on a volume: see docs/operate/monitoring.md#stores.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - volume.yaml
patches:
  - target: { kind: Deployment, name: muniment-console }
    path: patch.yaml
  - target: { kind: NetworkPolicy, name: muniment-console }
    patch: |
      - op: add
        path: /spec/ingress/-
        value:
          ports: [{ port: internal }]
          from:
            - namespaceSelector:
                matchLabels: { muniment-monitoring: allowed }
