apiVersion: batch/v1
kind: CronJob
metadata:
  name: muniment-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          volumes:
            - name: tls
              secret: { secretName: muniment-backup-tls }
