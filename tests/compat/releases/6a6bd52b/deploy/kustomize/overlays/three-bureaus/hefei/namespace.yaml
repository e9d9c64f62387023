apiVersion: v1
kind: Namespace
metadata:
  name: hefei
  labels:
    pod-security.kubernetes.io/enforce: restricted
