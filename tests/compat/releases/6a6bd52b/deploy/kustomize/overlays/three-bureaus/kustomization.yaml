# Three bureaus in one cluster, a namespace each: to try things on. Real bureaus have a cluster each (../bureau-example).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hefei
  - bozhou
  - wuhu
images:
  - name: muniment
    newName: localhost/muniment
    newTag: 0.6.0
