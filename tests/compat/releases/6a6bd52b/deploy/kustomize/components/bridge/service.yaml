apiVersion: v1
kind: Service
metadata:
  name: muniment-bridge
  labels: &labels
    app.kubernetes.io/name: muniment-bridge
spec:
  selector: *labels
  ports:
    - { name: intake, port: 7450, targetPort: intake, appProtocol: https }
