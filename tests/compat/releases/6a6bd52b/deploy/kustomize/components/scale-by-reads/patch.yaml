apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: muniment-replica
spec:
  metrics:
    - type: Pods
      pods:
        metric: { name: muniment_reads_per_second }
        # For each replica. A starting point: queries cost far more than single records.
        target: { type: AverageValue, averageValue: "500" }
