# Needs the CRDs of prometheus-operator. Where a Prometheus selects monitors and rules by a label, as the chart
# kube-prometheus-stack has it do (`release`), the overlay adds that label.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - podmonitor.yaml
  # Files beside the component's directory can't be named; a directory can.
  - ../../../monitoring
