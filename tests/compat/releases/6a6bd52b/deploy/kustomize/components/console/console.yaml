apiVersion: apps/v1
kind: Deployment
metadata:
  name: muniment-console
  labels: &labels
    app.kubernetes.io/name: muniment-console
spec:
  # An old pod would still admit a removed person.
  replicas: 1
  strategy: { type: Recreate }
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
      # Add no other container that mounts `socket`: it could act as any person.
      containers:
        - name: console
          image: muniment
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/muniment]
          args: [explore, --serve, /etc/muniment/console/console.toml]
          # Without a zone it would count UTC days, so the pod does not start until your overlay sets TZ.
          env:
            - { name: TZ, valueFrom: { configMapKeyRef: { name: muniment-settings, key: TZ } } }
          # Its pages have no port. These fail if the settings are invalid or the console does not respond.
          livenessProbe: &probe
            exec:
              command: [/usr/bin/muniment, explore, ping, --settings, /etc/muniment/console/console.toml]
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe: *probe
          resources:
            requests: { cpu: 20m, memory: 128Mi }
            limits: { memory: 2Gi }
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: console, mountPath: /etc/muniment/console, readOnly: true }
            - { name: socket, mountPath: /run/muniment-console }
            - { name: tmp, mountPath: /tmp }
        - name: proxy
          image: oauth2-proxy
          imagePullPolicy: IfNotPresent
          args: [--config, oauth2-proxy.toml]
          workingDir: /etc/oauth2-proxy
          ports:
            - { name: web, containerPort: 8443 }
          livenessProbe: &ping
            httpGet: { path: /ping, port: web, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe: *ping
          resources:
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 256Mi }
          securityContext: *confined
          volumeMounts:
            - { name: proxy, mountPath: /etc/oauth2-proxy, readOnly: true }
            - { name: socket, mountPath: /run/muniment-console }
      volumes:
        # Its certificate has the role `console`, or `clerk` if staff also publish, apply and grant.
        - name: console
          secret: { secretName: muniment-console, defaultMode: 0o400 }
        - name: proxy
          secret: { secretName: muniment-console-proxy, defaultMode: 0o400 }
        - name: socket
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        # The client's state, and packages while they are exported.
        - name: tmp
          emptyDir: {}
