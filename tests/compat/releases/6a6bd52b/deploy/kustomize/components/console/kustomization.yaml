# The console behind oauth2-proxy. It needs the image `oauth2-proxy`, and the Secrets `muniment-console` and
# `muniment-console-proxy`, which `munimentd setup deploy` writes: see docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - console.yaml
  - service.yaml
  - policy.yaml
