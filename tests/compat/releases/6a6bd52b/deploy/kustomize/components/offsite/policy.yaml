# Lets the backup reach its repository. Add a `to` once you know the addresses.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment-offsite
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: muniment-backup }
  policyTypes: [Egress]
  egress:
    - ports: [{ port: 443 }]
