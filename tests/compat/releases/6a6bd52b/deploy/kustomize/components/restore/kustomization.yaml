# Seeds the member's empty volume from the volume of ../backup, and leaves a used volume alone. Remove this
# component after the restore: the member's pod holds the backup volume, which a backup on another node then
# cannot mount. See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: StatefulSet, name: muniment }
    path: patch.yaml
