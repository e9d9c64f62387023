# An hourly export to Parquet. It needs the Secret `muniment-export-client`, which `munimentd setup deploy --export` writes.
# List it after ../networkpolicy.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - cronjob.yaml
  - volume.yaml
patches:
  # The member admits the job.
  - target: { kind: NetworkPolicy, name: muniment }
    patch: |
      - op: add
        path: /spec/ingress/3/from/0/podSelector/matchExpressions/0/values/-
        value: muniment-export
  # The job calls only the member.
  - target: { kind: NetworkPolicy, name: muniment-replica }
    patch: |
      - op: add
        path: /spec/podSelector/matchExpressions/0/values/-
        value: muniment-export
