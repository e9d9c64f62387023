# Analysts get only its subdirectory parquet/. The store beside that has confidential records.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: muniment-export
  labels:
    app.kubernetes.io/name: muniment-export
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 50Gi
