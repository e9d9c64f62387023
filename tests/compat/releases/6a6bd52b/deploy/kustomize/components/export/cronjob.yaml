apiVersion: batch/v1
kind: CronJob
metadata:
  name: muniment-export
  labels: &labels
    app.kubernetes.io/name: muniment-export
spec:
  schedule: "37 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      backoffLimit: 3
      # A Job that hangs must not block all later ones. If a first export takes longer, the next Job resumes it.
      activeDeadlineSeconds: 82800
      template:
        metadata:
          labels: *labels
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            # Otherwise each start would let the group read the store, and write the export.
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: export
              image: muniment
              imagePullPolicy: IfNotPresent
              command: [/usr/bin/muniment-export]
              args:
                - --config=/etc/muniment/client/contexts.toml
                - --store=/var/lib/muniment/store
                - /var/lib/muniment/parquet
              # The export needs 512 MiB, and the store's follower up to 1 GiB.
              resources:
                requests: { cpu: 100m, memory: 512Mi }
                limits: { memory: 2Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: export, mountPath: /var/lib/muniment }
                - { name: client, mountPath: /etc/muniment/client, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: export
              persistentVolumeClaim: { claimName: muniment-export }
            # Its certificate needs only the role `reader`.
            - name: client
              secret: { secretName: muniment-export-client, defaultMode: 0o400 }
            - name: tmp
              emptyDir: {}
