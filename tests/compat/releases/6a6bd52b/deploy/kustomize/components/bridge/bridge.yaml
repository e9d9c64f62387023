# One replica: two bridges behind one Service could each write a row that a shipper redelivers. Shippers buffer
# while it restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muniment-bridge
  labels: &labels
    app.kubernetes.io/name: muniment-bridge
spec:
  replicas: 1
  serviceName: muniment-bridge
  # Lets a corrected template replace a pod that never became ready.
  podManagementPolicy: Parallel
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
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: bridge
          image: muniment
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/muniment]
          args: [--config, /etc/muniment/client/contexts.toml, bridge, /etc/muniment/bridge/bridge.toml]
          ports:
            - { name: intake, containerPort: 7450 }
            - { name: internal, containerPort: 7452 }
          livenessProbe:
            httpGet: { path: /livez, port: internal }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready without a majority too: shippers then get 503 with the reason, and retry.
          readinessProbe:
            httpGet: { path: /readyz, port: internal }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 5
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: state, mountPath: /var/lib/muniment }
            - { name: configuration, mountPath: /etc/muniment/bridge, readOnly: true }
            - { name: client, mountPath: /etc/muniment/client, readOnly: true }
            - { name: keys, mountPath: /etc/muniment/keys, readOnly: true }
      volumes:
        - name: configuration
          configMap: { name: muniment-bridge }
        # Its certificate needs only the role `reporter`.
        - name: client
          secret: { secretName: muniment-bridge-client, defaultMode: 0o400 }
        - name: keys
          secret: { secretName: muniment-bridge-keys, defaultMode: 0o400 }
  volumeClaimTemplates:
    # The pending submission, and up to 1 GiB of rejected rows for each source. Those rows are raw.
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
