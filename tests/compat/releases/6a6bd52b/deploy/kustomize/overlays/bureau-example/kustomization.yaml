# One bureau's member in the bureau's own cluster. Copy this directory, and change what is marked.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: muniment
resources:
  - namespace.yaml
  - ../../base
components:
  - ../../components/networkpolicy # lets the member dial port 7444 only: add those of other founders' peer addresses
  - ../../components/cert-manager # without it: a Secret `muniment-tls` of your own
  - ../../components/monitoring # needs prometheus-operator
  # Optional; see docs/operate/deployment.md.
  # - ../../components/replicas
  # - ../../components/replica-certificate # for `replicas`, with cert-manager
  # - ../../components/autoscaler # needs `replicas`
  # - ../../components/scale-by-reads # needs `autoscaler` and prometheus-adapter; without it, a metrics server
  # - ../../components/backup
  # - ../../components/backup-secret # always with `backup`
  # - ../../components/backup-certificate # for `backup-secret`, with cert-manager
  # - ../../components/offsite # after `backup`
  # - ../../components/restore # only during a restore
  # - ../../components/bridge # see docs/operate/deployment.md
  # - ../../components/watcher # for alerts about findings and cases
  # - ../../components/console # see docs/operate/deployment.md
  # - ../../components/watcher-store # after `watcher`; see docs/operate/monitoring.md
  # - ../../components/console-store # after `console`
  # - ../../components/export # see docs/analytics.md
images:
  - name: muniment
    newName: registry.example/muniment # your registry
    newTag: 0.6.0
  - name: muniment-jobs # for `offsite`
    newName: registry.example/muniment-jobs
    newTag: 0.6.0
  - name: oauth2-proxy # for `console`
    newName: registry.example/oauth2-proxy
    newTag: v7.15.3
configMapGenerator:
  - name: muniment-settings
    behavior: merge
    literals:
      - MUNIMENT_NODE=2 # your position in the founding file, or the node ID in your invitation
      - MUNIMENT_NETWORK=wan # timings for members in different cities
      - TZ=Asia/Shanghai # in which `watcher` and `console` count days
patches:
  # The other bureaus reach the member at the address in the founding file: point its DNS name at this balancer.
  - target: { kind: Service, name: muniment-peer }
    patch: |
      - op: add
        path: /spec/type
        value: LoadBalancer
      - op: add
        path: /spec/externalTrafficPolicy
        value: Local
  - target: { kind: Certificate, name: muniment-node }
    patch: |
      - op: replace
        path: /spec/uris
        value: ["spiffe://bozhou.example/node/bozhou"] # your trust domain and code
      - op: replace
        path: /spec/dnsNames
        value: ["muniment.bozhou.example"] # the host of your client address
  - target: { kind: StatefulSet, name: muniment }
    patch: |
      - op: replace
        path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage
        value: 200Gi # about 1 KB a record, for as long as the ledger lives
  # The remaining patches apply only with the optional components.
  - target: { kind: Certificate, name: muniment-replica }
    patch: |
      - op: replace
        path: /spec/uris
        value: ["spiffe://bozhou.example/node/bozhou-replica"] # your trust domain and code
      - op: replace
        path: /spec/dnsNames
        value: ["muniment-read.muniment.svc.cluster.local"] # the name by which clients call the read Service
  - target: { kind: Certificate, name: muniment-backup }
    patch: |
      - op: replace
        path: /spec/uris
        value: ["spiffe://bozhou.example/node/bozhou-backup"] # your trust domain and code
  - target: { kind: StatefulSet, name: muniment-replica }
    patch: |
      - op: replace
        path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage
        value: 200Gi # as for the member
  - target: { kind: PersistentVolumeClaim, name: muniment-backup }
    patch: |
      - op: replace
        path: /spec/resources/requests/storage
        value: 200Gi # as for the member
