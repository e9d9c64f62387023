# `muniment finding watch`, whose metrics raise the alerts about findings and cases. It needs the Secret
# `muniment-watcher-client`: see docs/operate/deployment.md. ../monitoring and ../networkpolicy cover it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - watcher.yaml
