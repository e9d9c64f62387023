# Scales the pods of ../replicas by their CPU use. Needs a metrics server in the cluster.
# Every replica applies every write, so writes alone can add replicas: ../scale-by-reads avoids that.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - autoscaler.yaml
