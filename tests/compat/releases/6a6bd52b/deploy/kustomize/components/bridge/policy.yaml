# The bridge calls only its own member. ../networkpolicy admits it there.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment-bridge
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: muniment-bridge }
  policyTypes: [Ingress, Egress]
  ingress:
    # Shippers: kubectl label namespace NAME muniment-shipper=allowed
    # An API server has no namespace, and needs an `ipBlock`: see docs/operate/deployment.md.
    - ports: [{ port: intake }]
      from:
        - namespaceSelector:
            matchLabels: { muniment-shipper: allowed }
    - ports: [{ port: internal }]
      from:
        - namespaceSelector:
            matchLabels: { muniment-monitoring: allowed }
  egress:
    # DNS, as in ../networkpolicy/policy.yaml.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
    - ports: [{ port: 7443 }]
      to:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: muniment }
