apiVersion: v1
kind: Namespace
metadata:
  name: wuhu
  labels:
    pod-security.kubernetes.io/enforce: restricted
