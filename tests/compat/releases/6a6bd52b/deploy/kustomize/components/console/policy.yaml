# The console calls its own member, where ../networkpolicy admits it. The proxy calls the identity provider.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment-console
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: muniment-console }
  policyTypes: [Ingress, Egress]
  ingress:
    # Browsers. Add `from` with your offices' addresses.
    - ports: [{ port: web }]
  egress:
    # The identity provider. If it is in this cluster, name its pods' port.
    - ports: [{ port: 443 }]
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
