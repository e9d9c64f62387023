# A daily backup of the bureau's member. Add ../backup-secret: without it the job uses the Secret
# `muniment-replica-tls`, whose certificate can also write. See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - cronjob.yaml
  - volume.yaml
