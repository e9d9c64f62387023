# For the bureau's own services. There is no other pod to send them to: one that isn't ready still tells its status, answers reads
# that may be old, and says what is missing.
apiVersion: v1
kind: Service
metadata:
  name: muniment
spec:
  publishNotReadyAddresses: true
  selector: {}
  ports:
    - { name: client, port: 7443, targetPort: client, appProtocol: tls }
---
# For the other members: always. A ledger that was wholly down comes back only if members reach each other before they are
# ready. Plain TCP from end to end: whatever ends TLS in between breaks it.
apiVersion: v1
kind: Service
metadata:
  name: muniment-peer
spec:
  publishNotReadyAddresses: true
  selector: {}
  ports:
    - { name: peer, port: 7444, targetPort: peer }
