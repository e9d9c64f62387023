apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: muniment-backup
spec:
  secretName: muniment-backup-tls
  issuerRef: { kind: Issuer, name: muniment-ca }
  # spiffe://<trust domain>/node/<bureau's code>-backup, and no other URI.
  uris: []
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  duration: 2160h
  renewBefore: 720h
