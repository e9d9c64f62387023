apiVersion: v1
kind: Service
metadata:
  name: muniment-console
  labels: &labels
    app.kubernetes.io/name: muniment-console
spec:
  type: LoadBalancer
  selector: *labels
  ports:
    - { name: web, port: 443, targetPort: web, appProtocol: https }
