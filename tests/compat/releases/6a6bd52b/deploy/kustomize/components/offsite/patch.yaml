# The verification ends before the upload begins.
- op: move
  from: /spec/jobTemplate/spec/template/spec/containers/0
  path: /spec/jobTemplate/spec/template/spec/initContainers/-
- op: add
  path: /spec/jobTemplate/spec/template/spec/containers/-
  value:
    name: offsite
    image: muniment-jobs
    imagePullPolicy: IfNotPresent
    command: [/bin/sh, /usr/local/bin/muniment-offsite.sh, /backup/ledger, /etc/muniment/restic/restic.env]
    env:
      - { name: RESTIC_CACHE_DIR, value: /tmp/cache }
    resources:
      requests: { cpu: 100m, memory: 256Mi }
      limits: { memory: 2Gi }
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }
    volumeMounts:
      - { name: backup, mountPath: /backup, readOnly: true }
      - { name: tmp, mountPath: /tmp }
      - { name: restic, mountPath: /etc/muniment/restic, readOnly: true }
- op: add
  path: /spec/jobTemplate/spec/template/spec/volumes/-
  value: { name: tmp, emptyDir: {} }
- op: add
  path: /spec/jobTemplate/spec/template/spec/volumes/-
  value: { name: restic, secret: { secretName: muniment-restic, defaultMode: 0o400 } }
