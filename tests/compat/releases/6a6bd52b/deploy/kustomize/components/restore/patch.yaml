# Runs before `init`, which would create an empty data directory.
- op: add
  path: /spec/template/spec/initContainers/0
  value:
    name: restore
    image: muniment
    imagePullPolicy: IfNotPresent
    args: [backup, restore, /backup/ledger, --if-needed]
    envFrom:
      - configMapRef: { name: muniment-settings }
    resources:
      requests: { cpu: 250m, memory: 512Mi }
      limits: { memory: 2Gi }
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }
    volumeMounts:
      - { name: data, mountPath: /var/lib/muniment }
      - { name: backup, mountPath: /backup, readOnly: true }
      - { name: founding, mountPath: /etc/muniment/founding, readOnly: true }
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: backup
    persistentVolumeClaim: { claimName: muniment-backup }
