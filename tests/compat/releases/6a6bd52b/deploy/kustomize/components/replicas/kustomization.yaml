# Read replicas of the bureau's member, behind the Service `muniment-read`. They need the Secret
# `muniment-replica-tls`: see docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - replicas.yaml
  - service.yaml
  - disruption.yaml
