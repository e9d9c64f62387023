# A cache, which needs no backup. It has records that the bureau may read, confidential ones included.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: muniment-watcher
  labels:
    app.kubernetes.io/name: muniment-watcher
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 20Gi
