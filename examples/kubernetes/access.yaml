# Turns access control on. The Job waits until tidelock node init has formed the cluster, and then adds the
# user admin, who logs in with client-admin.pem. Users are part of the replicated state, so it runs
# once. A restored cluster has its users already, and needs no Job.
apiVersion: batch/v1
kind: Job
metadata:
  name: tidelock-access
spec:
  backoffLimit: 1000 # it fails until there is a cluster
  template:
    metadata:
      labels:
        tidelock-client: "true"
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: admin
          image: &image tidelock # the name in your registry
          imagePullPolicy: IfNotPresent
          args: [client, user, add, admin, --role, admin, --no-password]
          env: &env
            - {name: RAFT_ENDPOINTS, value: "tidelock:8100"}
            - {name: RAFT_TIMEOUT, value: 1h}
            - {name: RAFT_TLS_CA, value: /tls/ca.pem}
            - {name: RAFT_TLS_CERT, value: /tls/client-admin.pem}
            - {name: RAFT_TLS_KEY, value: /tls/client-admin.key}
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: &mounts
            - {name: tls, mountPath: /tls, readOnly: true}
      containers:
        - name: enable
          image: *image
          imagePullPolicy: IfNotPresent
          args: [client, access, enable]
          env: *env
          securityContext: *confined
          volumeMounts: *mounts
      volumes:
        - name: tls
          secret:
            secretName: tidelock-tls
            defaultMode: 0440
            items:
              - {key: ca.pem, path: ca.pem}
              - {key: client-admin.pem, path: client-admin.pem}
              - {key: client-admin.key, path: client-admin.key}
