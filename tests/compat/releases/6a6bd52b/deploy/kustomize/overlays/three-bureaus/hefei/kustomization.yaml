apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: hefei
resources:
  - namespace.yaml
  - ../../../base
components:
  - ../../../components/networkpolicy
configMapGenerator:
  - name: muniment-settings
    behavior: merge
    literals:
      - MUNIMENT_NODE=1
      - TZ=Asia/Shanghai
