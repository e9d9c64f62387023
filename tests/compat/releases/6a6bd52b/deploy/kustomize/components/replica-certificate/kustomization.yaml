# The certificate of ../replicas, from the Issuer of ../cert-manager. The overlay sets its URI and DNS names.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificate.yaml
