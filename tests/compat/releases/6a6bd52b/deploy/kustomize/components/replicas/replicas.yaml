# `spec.replicas` is absent so that applying the overlay keeps the count that `kubectl scale` or an autoscaler
# set. The first apply starts one replica.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muniment-replica
  labels: &labels
    # Not `muniment`: the member's Services, disruption budget and anti-affinity select that name.
    app.kubernetes.io/name: muniment-replica
spec:
  serviceName: muniment-read
  podManagementPolicy: Parallel
  # A replica that is scaled away keeps its volume, and fetches only the newer records when it returns.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Delete
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      # A replica serves for 3 s after SIGTERM, while the Service drops it, and then drains for up to 10 s.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: munimentd
          image: muniment
          imagePullPolicy: IfNotPresent
          args: [replica]
          # The member's settings. The certificate paths in them lead to the replica's own Secret here.
          envFrom:
            - configMapRef:
                name: muniment-settings
          env:
            - { name: MUNIMENT_MEMBER_ADDRESS, value: "muniment:7443" }
          ports:
            - { name: client, containerPort: 7443 }
            - { name: internal, containerPort: 7445 }
          # Opening a large copy of the ledger can take longer than the liveness probe allows.
          startupProbe:
            httpGet: { path: /livez, port: internal }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /livez, port: internal }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready once it has caught up. It stays ready without its member, for stale reads and receipts.
          readinessProbe:
            httpGet: { path: /readyz, port: internal }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The autoscaler measures CPU use against this request.
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/muniment }
            - { name: founding, mountPath: /etc/muniment/founding, readOnly: true }
            - { name: tls, mountPath: /etc/muniment/tls, readOnly: true }
            - { name: crls, mountPath: /etc/muniment/crls, readOnly: true }
      volumes:
        - name: founding
          configMap: { name: muniment-founding }
        - name: tls
          secret: { secretName: muniment-replica-tls, defaultMode: 0o400 }
        - name: crls
          configMap: { name: muniment-crls, optional: true }
  volumeClaimTemplates:
    # A disposable copy of the ledger, as large as the member's.
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
