# Has ../backup add each verified backup to a restic repository. It needs the image of deploy/jobs, and the Secret
# `muniment-restic` with restic's variables in `restic.env`. `munimentd setup deploy` writes that.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
patches:
  - target: { kind: CronJob, name: muniment-backup }
    path: patch.yaml
