apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: bozhou
resources:
  - namespace.yaml
  - ../../../base
components:
  - ../../../components/networkpolicy
configMapGenerator:
  - name: muniment-settings
    behavior: merge
    literals:
      - MUNIMENT_NODE=2
      - TZ=Asia/Shanghai
