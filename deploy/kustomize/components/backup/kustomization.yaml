# A daily backup of the bureau's member. It needs the Secret `muniment-replica-tls`, but no replicas: see
# docs/operate/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - cronjob.yaml
  - volume.yaml
