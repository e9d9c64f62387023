# Updates the backup over the member's client port, and then verifies a part of it. The pod gets neither the
# member's keys nor its volume.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: muniment-backup
  labels: &labels
    app.kubernetes.io/name: muniment-backup
spec:
  # The alert MunimentBackupOld expects at least one backup a day.
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      backoffLimit: 3
      # A Job that hangs must not block the next day's.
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
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          initContainers:
            - name: create
              image: muniment
              imagePullPolicy: IfNotPresent
              # A subdirectory, because the root of a volume may hold lost+found.
              args: [backup, create, /backup/ledger]
              envFrom:
                - configMapRef: { name: muniment-settings }
              env:
                - { name: MUNIMENT_MEMBER_ADDRESS, value: "muniment:7443" }
              resources: &resources
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 2Gi }
              securityContext: &restricted
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: founding, mountPath: /etc/muniment/founding, readOnly: true }
                - { name: tls, mountPath: /etc/muniment/tls, readOnly: true }
                - { name: crls, mountPath: /etc/muniment/crls, readOnly: true }
          containers:
            - name: verify
              image: muniment
              imagePullPolicy: IfNotPresent
              args: [backup, verify, /backup/ledger, --trust, /etc/muniment/founding/trust.json, --part, next/28]
              resources: *resources
              securityContext: *restricted
              volumeMounts:
                # It records which part it has verified.
                - { name: backup, mountPath: /backup }
                - { name: founding, mountPath: /etc/muniment/founding, readOnly: true }
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: muniment-backup }
            - name: founding
              configMap: { name: muniment-founding }
            - name: tls
              secret: { secretName: muniment-replica-tls, defaultMode: 0o400 }
            - name: crls
              configMap: { name: muniment-crls, optional: true }
