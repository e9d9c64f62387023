apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway # your gateway's
spec:
  template:
    spec:
      initContainers:
        # A sidecar, which needs Kubernetes 1.29. It starts before the gateway and stops after it, so that
        # requests are still checked while the gateway drains.
        - name: muniment-check
          restartPolicy: Always
          image: muniment
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/muniment]
          args: [--config, /etc/muniment/client/contexts.toml, bridge, /etc/muniment/bridge/check.toml]
          ports:
            - { name: check-metrics, containerPort: 7452 }
          startupProbe:
            httpGet: { path: /livez, port: 7452 }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: 7452 }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 100m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
          volumeMounts:
            - { name: muniment-state, mountPath: /var/lib/muniment }
            - { name: muniment-check, mountPath: /etc/muniment/bridge, readOnly: true }
            - { name: muniment-client, mountPath: /etc/muniment/client, readOnly: true }
      volumes:
        - name: muniment-state
          emptyDir: {}
        - name: muniment-check
          configMap: { name: muniment-check }
        # Readable by any user, because the gateway's pod may have no `fsGroup`. Only the sidecar mounts it.
        # Give it a `checker` certificate, which cannot write, and not the intake's.
        - name: muniment-client
          secret: { secretName: muniment-check-client, defaultMode: 0o444 }
