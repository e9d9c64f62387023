apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: muniment
spec:
  selector:
    matchExpressions:
      - { key: app.kubernetes.io/name, operator: In, values: [muniment, muniment-replica, muniment-bridge, muniment-watcher, muniment-console] }
  # The alerts tell these apart by their jobs, which have the same names.
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
    # Plain HTTP: `internal.listen` must be 0.0.0.0:7445, by default it is loopback.
    - port: internal
      interval: 15s
      relabelings:
        # A pod's name outlives its address: alerts name it, and a restart goes on with the same series.
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
