apiVersion: v1
kind: Namespace
metadata:
  name: fuyang
  labels:
    pod-security.kubernetes.io/enforce: restricted
