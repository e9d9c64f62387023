module muniment.example/tests/packaging/kubernetes/lab/crds

go 1.27.0

require (
	github.com/cert-manager/cert-manager v1.21.3
	github.com/prometheus-operator/prometheus-operator v0.93.0
)
