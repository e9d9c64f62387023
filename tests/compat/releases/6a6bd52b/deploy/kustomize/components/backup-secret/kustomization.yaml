# Gives ../backup the Secret `muniment-backup-tls`, whose certificate cannot write, in place of the replicas'.
# List it after `backup`. See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: patch.yaml
