# What Prometheus and Grafana load, beside their tests. For members on Kubernetes: ../kustomize/components/monitoring.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - alerts.yaml
configMapGenerator:
  - name: muniment-dashboard
    files:
      - muniment.json=dashboard.json
    options:
      # Grafana's sidecar loads what has this label.
      labels:
        grafana_dashboard: "1"
      # Nothing refers to it by name. With a new name for each version the old one would stay, and be loaded as well.
      disableNameSuffixHash: true
