# Over one pod a budget protects nothing: with 0 no node could ever be drained, with 1 each may be. What matters is the other
# bureaus' members, of which this cluster knows nothing: ask `muniment cluster drain` first.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: muniment
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  # `includeSelectors` makes none here, and an empty one means every pod of the namespace.
  selector:
    matchLabels:
      app.kubernetes.io/name: muniment
