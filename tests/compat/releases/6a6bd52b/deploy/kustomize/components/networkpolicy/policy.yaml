# Nothing goes in or out of a member but what is named here. Certificates are asked for all the same.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: muniment
  policyTypes: [Ingress, Egress]
  ingress:
    # Services of namespaces that say so: kubectl label namespace NAME muniment-client=allowed
    # Services outside the cluster have no namespace: let their addresses in with one more entry, - ipBlock: { cidr: 10.1.0.0/16 }
    - ports:
        - { port: client }
      from:
        - namespaceSelector:
            matchLabels:
              muniment-client: allowed
    # Other bureaus' members, whose addresses change: they show a node's certificate.
    - ports:
        - { port: peer }
    # Prometheus. The kubelet's probes come from the node and need no rule.
    - ports:
        - { port: internal }
      from:
        - namespaceSelector:
            matchLabels:
              muniment-monitoring: allowed
    # The bureau's replicas, backups, bridge, watcher and console.
    - ports:
        - { port: client }
      from:
        - podSelector:
            matchExpressions:
              - { key: app.kubernetes.io/name, operator: In, values: [muniment-replica, muniment-backup, muniment-bridge, muniment-watcher, muniment-console] }
  egress:
    # Names. Policies see the DNS pods' own port, which is 5353 on OpenShift and wherever they run without privileges.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
    # Other bureaus' members.
    - ports:
        - { port: 7444 }
