apiVersion: v1
kind: Namespace
metadata:
  name: muniment
  labels:
    pod-security.kubernetes.io/enforce: restricted
