# A Prometheus that scrapes nodes and a watcher; test.sh fills in $TOOLS, where Debian's program is. It does not know Kubernetes,
# and finds pods by their names. The members' image has the C library that it needs.
apiVersion: v1
kind: Namespace
metadata:
  name: monitoring
  labels:
    muniment-monitoring: allowed
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: prometheus
  namespace: monitoring
data:
  prometheus.yml: |
    global: { scrape_interval: 5s, evaluation_interval: 5s }
    rule_files: [/rules/rules.yaml]
    scrape_configs:
      - job_name: muniment
        dns_sd_configs:
          - type: A
            port: 7445
            names: [internal.hefei.svc.cluster.local, internal.bozhou.svc.cluster.local, internal.wuhu.svc.cluster.local]
        relabel_configs:
          - { source_labels: [__meta_dns_name], regex: '[^.]+\.([^.]+)\..*', target_label: instance }
      - job_name: muniment-replica
        dns_sd_configs:
          - { type: A, port: 7445, names: [replicas.hefei.svc.cluster.local] }
      - job_name: muniment-watcher
        dns_sd_configs:
          - { type: A, port: 9466, names: [muniment-watcher.hefei.svc.cluster.local] }
---
apiVersion: v1
kind: Pod
metadata:
  name: prometheus
  namespace: monitoring
spec:
  containers:
    - name: prometheus
      image: localhost/muniment:$VERSION
      command: [/tools/prometheus, --config.file=/config/prometheus.yml, --storage.tsdb.path=/data]
      readinessProbe:
        httpGet: { path: /-/ready, port: 9090 }
        periodSeconds: 1
      volumeMounts:
        - { name: tools, mountPath: /tools, readOnly: true }
        - { name: config, mountPath: /config }
        - { name: rules, mountPath: /rules }
        - { name: data, mountPath: /data }
  volumes:
    - name: tools
      hostPath: { path: $TOOLS }
    - name: config
      configMap: { name: prometheus }
    - name: rules
      configMap: { name: rules }
    - name: data
      emptyDir: {}
