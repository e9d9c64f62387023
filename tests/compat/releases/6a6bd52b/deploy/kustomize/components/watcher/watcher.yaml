apiVersion: apps/v1
kind: Deployment
metadata:
  name: muniment-watcher
  labels: &labels
    app.kubernetes.io/name: muniment-watcher
spec:
  replicas: 1
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: watcher
          image: muniment
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/muniment]
          args: [--config, /etc/muniment/client/contexts.toml, finding, watch, --metrics, "0.0.0.0:9466", --cache, /tmp/findings]
          # Without a zone it would count UTC days, so the pod does not start until your overlay sets TZ.
          env:
            - { name: TZ, valueFrom: { configMapKeyRef: { name: muniment-settings, key: TZ } } }
          ports:
            - { name: internal, containerPort: 9466 }
          # Both succeed without a majority, which a restart would not restore. MunimentWatcherFailing reports that.
          livenessProbe:
            httpGet: { path: /metrics, port: internal }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /metrics, port: internal }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: client, mountPath: /etc/muniment/client, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # Its certificate needs only the role `reader`.
        - name: client
          secret: { secretName: muniment-watcher-client, defaultMode: 0o400 }
        # The cache, the client's state and temporary files. A new pod reads the ledger again.
        - name: tmp
          emptyDir: {}
