# Replicas, backups and the watcher call only their own member. The policy has no effect while there are no such pods.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment-replica
spec:
  podSelector:
    matchExpressions:
      - { key: app.kubernetes.io/name, operator: In, values: [muniment-replica, muniment-backup, muniment-watcher] }
  policyTypes: [Ingress, Egress]
  # The same callers as the member's. A backup listens on neither port, and the watcher only on `internal`.
  ingress:
    - ports: [{ port: client }]
      from:
        - namespaceSelector:
            matchLabels: { muniment-client: allowed }
    - ports: [{ port: internal }]
      from:
        - namespaceSelector:
            matchLabels: { muniment-monitoring: allowed }
  egress:
    # DNS, as in policy.yaml.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
    - ports: [{ port: 7443 }]
      to:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: muniment }
