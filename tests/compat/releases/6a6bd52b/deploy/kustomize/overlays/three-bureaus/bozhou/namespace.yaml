apiVersion: v1
kind: Namespace
metadata:
  name: bozhou
  labels:
    pod-security.kubernetes.io/enforce: restricted
