# One call of a service that is no member's; test.sh fills in $NAME and $ARGUMENTS.
apiVersion: batch/v1
kind: Job
metadata:
  name: $NAME
  namespace: exchange
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: muniment
          image: localhost/muniment:$VERSION
          command: [/usr/bin/muniment, --config, /service/contexts.toml, --deadline, "10"]
          args: [$ARGUMENTS]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: service, mountPath: /service }
            - { name: state, mountPath: /tmp }
      volumes:
        - name: service
          secret: { secretName: service }
        - name: state
          emptyDir: {}
