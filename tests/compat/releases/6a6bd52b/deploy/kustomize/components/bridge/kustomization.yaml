# The bridge's intake, behind the Service `muniment-bridge`. It needs the ConfigMap `muniment-bridge` and the
# Secrets `muniment-bridge-client` and `muniment-bridge-keys`: see docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - bridge.yaml
  - service.yaml
  - policy.yaml
