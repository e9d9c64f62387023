# The member's certificate from the bureau's own CA, renewed by cert-manager. The overlay sets its URI and DNS names.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificate.yaml
