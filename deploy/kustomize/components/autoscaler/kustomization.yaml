# Scales the pods of ../replicas by their CPU use. Needs a metrics server in the cluster.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - autoscaler.yaml
