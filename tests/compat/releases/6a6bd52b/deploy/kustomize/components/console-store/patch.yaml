# The store is a subdirectory, because the follower must own it to close it to other users.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --store=/var/lib/muniment/store
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: { name: store, mountPath: /var/lib/muniment }
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: store
    persistentVolumeClaim: { claimName: muniment-console }
# Otherwise each start would open the store's files to the group.
- op: add
  path: /spec/template/spec/securityContext/fsGroupChangePolicy
  value: OnRootMismatch
# The follower adds up to 1 GiB.
- op: replace
  path: /spec/template/spec/containers/0/resources/limits/memory
  value: 3Gi
# This port serves only the store's metrics.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --metrics=0.0.0.0:9467
- op: add
  path: /spec/template/spec/containers/0/ports
  value: [{ name: internal, containerPort: 9467 }]
