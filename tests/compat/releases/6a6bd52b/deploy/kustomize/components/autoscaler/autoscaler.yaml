apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: muniment-replica
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: muniment-replica
  minReplicas: 2
  maxReplicas: 6
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 80 }
  # A new replica copies the ledger from the member, and clients keep a connection for up to 36 minutes. The
  # load therefore shifts slowly, and so does the count.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 300
      policies:
        - { type: Pods, value: 1, periodSeconds: 900 }
    scaleDown:
      stabilizationWindowSeconds: 3600
      policies:
        - { type: Pods, value: 1, periodSeconds: 900 }
