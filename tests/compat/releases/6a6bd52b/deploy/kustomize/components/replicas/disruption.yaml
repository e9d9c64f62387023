# Draining nodes evicts one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: muniment-replica
  labels: &labels
    app.kubernetes.io/name: muniment-replica
spec:
  selector:
    matchLabels: *labels
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
