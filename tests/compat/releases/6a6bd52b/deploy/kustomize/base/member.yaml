# A bureau has one voter, so there is one replica for ever: other bureaus' members are the redundancy. A second one would be the same
# member twice, with the first one's keys; `affinity` keeps it from starting.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muniment
spec:
  replicas: 1
  serviceName: muniment-peer
  podManagementPolicy: Parallel
  selector: {}
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: munimentd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            # Whatever the machine, it has the same operating system.
            - topologyKey: kubernetes.io/os
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: muniment
      # A member takes up to 25 s to hand over, finish its calls and flush.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # Makes the data directory on the first start. If the volume is lost later it makes an empty one, and the member gets everything back
        # as soon as all others are there. Until then it says DISK_ROLLED_BACK and does not vote.
        - name: init
          image: muniment
          imagePullPolicy: IfNotPresent
          args: [init, --if-needed]
          envFrom: &settings
            - configMapRef:
                name: muniment-settings
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: &mounts
            - { name: data, mountPath: /var/lib/muniment }
            - { name: founding, mountPath: /etc/muniment/founding, readOnly: true }
            - { name: keys, mountPath: /etc/muniment/keys, readOnly: true }
            - { name: tls, mountPath: /etc/muniment/tls, readOnly: true }
            - { name: crls, mountPath: /etc/muniment/crls, readOnly: true }
      containers:
        - name: munimentd
          image: muniment
          imagePullPolicy: IfNotPresent
          args: [serve]
          envFrom: *settings
          ports:
            - { name: client, containerPort: 7443 }
            - { name: peer, containerPort: 7444 }
            - { name: internal, containerPort: 7445 }
          # After a kill the member reads its own log again before it opens a port: minutes for a large one.
          startupProbe:
            httpGet: { path: /livez, port: internal }
            periodSeconds: 2
            failureThreshold: 900
          # The process and its disk. Never a lost majority: restarts would not bring it back.
          livenessProbe:
            httpGet: { path: /livez, port: internal }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Whether services should call here: a majority, a leader, a clock, no lag, not about to stop.
          readinessProbe:
            httpGet: { path: /readyz, port: internal }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          # No CPU limit: a throttled member misses heartbeats, and the ledger elects a new leader for it.
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext: *restricted
          volumeMounts: *mounts
      volumes:
        - name: founding
          configMap:
            name: muniment-founding
        - name: keys
          secret:
            secretName: muniment-keys
            defaultMode: 0o400
        - name: tls
          secret:
            secretName: muniment-tls
            defaultMode: 0o400
        # Revocation lists, where bureaus have any: `docs/operate/certificates.md`.
        - name: crls
          configMap:
            name: muniment-crls
            optional: true
  volumeClaimTemplates:
    # Kept when the StatefulSet goes. It is the bureau's copy of the evidence: never share it, and never put an older copy back.
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
