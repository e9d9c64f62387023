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
    persistentVolumeClaim: { claimName: muniment-watcher }
# Otherwise each start would open the store's files to the group.
- op: add
  path: /spec/template/spec/securityContext/fsGroupChangePolicy
  value: OnRootMismatch
# The follower adds up to 1 GiB.
- op: replace
  path: /spec/template/spec/containers/0/resources/limits/memory
  value: 2Gi
# A store has one follower. A server-side apply could not change a running Deployment to `Recreate`.
- op: add
  path: /spec/strategy
  value:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
