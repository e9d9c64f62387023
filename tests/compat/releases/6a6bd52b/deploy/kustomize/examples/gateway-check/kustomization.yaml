# Adds the bridge's check to a gateway's pods. Copy this directory, change what is marked, and list it under
# `components` in the gateway's kustomization: see docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: patch.yaml
configMapGenerator:
  # A change replaces the gateway's pods. Add your mapping here.
  - name: muniment-check
    files:
      - check.toml
