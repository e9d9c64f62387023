apiVersion: v1
kind: Namespace
metadata:
  name: muniment-timestamp
  labels:
    # The member's NetworkPolicy admits clients from such namespaces.
    muniment-client: allowed
---
# Nothing calls the job. Limit its egress to DNS, the member and the authority once you know their addresses.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muniment-timestamp
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: muniment-timestamp
  policyTypes: [Ingress]
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: muniment-timestamp
  labels: &labels
    app.kubernetes.io/name: muniment-timestamp
spec:
  schedule: "7 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      backoffLimit: 3
      # A Job that hangs must not block the next hour's.
      activeDeadlineSeconds: 1800
      template:
        metadata:
          labels: *labels
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: timestamp
              image: muniment-timestamp
              imagePullPolicy: IfNotPresent
              envFrom:
                - configMapRef: { name: muniment-timestamp }
              env:
                - { name: XDG_STATE_HOME, value: /tmp }
              resources:
                requests: { cpu: 50m, memory: 64Mi }
                limits: { memory: 256Mi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: files, mountPath: /etc/muniment-timestamp, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: files
              secret: { secretName: muniment-timestamp, defaultMode: 0o400 }
            - name: tmp
              emptyDir: { sizeLimit: 16Mi }
