apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: wuhu
resources:
  - namespace.yaml
  - ../../../base
components:
  - ../../../components/networkpolicy
configMapGenerator:
  - name: muniment-settings
    behavior: merge
    literals:
      - MUNIMENT_NODE=3
      - TZ=Asia/Shanghai
