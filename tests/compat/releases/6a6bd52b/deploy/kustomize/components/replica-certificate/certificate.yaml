apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: muniment-replica
spec:
  secretName: muniment-replica-tls
  issuerRef: { kind: Issuer, name: muniment-ca }
  # spiffe://<trust domain>/node/<bureau's code>-replica, and no other URI.
  uris: []
  # The names under which clients call the Service `muniment-read`.
  dnsNames: []
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  duration: 2160h
  renewBefore: 720h
