# As large as the member's volume. Give it a storage class that does not fail together with the member's.
# Unlike the member's claim, this one is deleted by `kubectl delete --kustomize` and by pruning.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: muniment-backup
  labels:
    app.kubernetes.io/name: muniment-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 50Gi
