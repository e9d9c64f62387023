# Secret `muniment-ca` holds the CA whose certificate is in the founding file.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: muniment-ca
spec:
  ca:
    secretName: muniment-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: muniment-node
spec:
  secretName: muniment-tls
  issuerRef:
    name: muniment-ca
    kind: Issuer
  # spiffe://<trust domain>/node/<bureau's code>, and no other URI: members know each other by it.
  uris: []
  # The host of the client address: stock gRPC clients verify that name.
  dnsNames: []
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  # The member takes up a renewed certificate by itself. Three weeks are left when the alert asks for help.
  duration: 2160h
  renewBefore: 720h
