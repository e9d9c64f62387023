# Makes ../autoscaler count reads instead of CPU use, which also rises with writes. List it after `autoscaler`.
# Needs the custom metric `muniment_reads_per_second`: see docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: patch.yaml
