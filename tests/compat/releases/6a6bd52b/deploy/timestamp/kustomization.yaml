# The hourly time stamp, with a `stamper` certificate, in a namespace of its own. See docs/evidence.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: muniment-timestamp
resources:
  - cronjob.yaml
images:
  - name: muniment-timestamp
    newName: registry.example/muniment-timestamp # your registry
    newTag: "1"
configMapGenerator:
  - name: muniment-timestamp
    envs: [settings.env]
