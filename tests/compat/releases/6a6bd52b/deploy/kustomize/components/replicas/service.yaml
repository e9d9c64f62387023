# Leads to ready replicas only, never to the member. Without one it refuses connections.
apiVersion: v1
kind: Service
metadata:
  name: muniment-read
  labels: &labels
    app.kubernetes.io/name: muniment-replica
spec:
  selector: *labels
  ports:
    - { name: client, port: 7443, targetPort: client, appProtocol: tls }
