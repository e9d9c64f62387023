# The certificate of ../backup-secret, from the Issuer of ../cert-manager. The overlay sets its URI.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificate.yaml
