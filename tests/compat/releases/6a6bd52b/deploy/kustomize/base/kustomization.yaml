# One bureau's member. An overlay names its namespace, its node and its image. `munimentd setup deploy` writes the Secrets and
# the ConfigMap that it mounts.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - member.yaml
  - services.yaml
  - disruption.yaml
labels:
  - pairs:
      app.kubernetes.io/name: muniment
    includeSelectors: true
configMapGenerator:
  # Any key of `munimentd config default`, as MUNIMENT_<KEY>. The member restarts when one changes.
  - name: muniment-settings
    literals:
      - MUNIMENT_DATA=/var/lib/muniment/data
      - MUNIMENT_FOUNDING=/etc/muniment/founding/founding
      - MUNIMENT_KEYS=/etc/muniment/keys
      - MUNIMENT_CLIENT_CERTIFICATE=/etc/muniment/tls/tls.crt
      - MUNIMENT_CLIENT_KEY=/etc/muniment/tls/tls.key
      - MUNIMENT_PEER_CERTIFICATE=/etc/muniment/tls/tls.crt
      - MUNIMENT_PEER_KEY=/etc/muniment/tls/tls.key
      # For the kubelet's probes and for Prometheus; the Services don't show it.
      - MUNIMENT_INTERNAL_LISTEN=0.0.0.0:7445
      - MUNIMENT_LOG_FORMAT=json
