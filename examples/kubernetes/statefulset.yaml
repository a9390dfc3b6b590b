# The nodes. They wait until you run tidelock node init once; docs/operate/containers.md has the steps. The
# cluster gives out the ids, so the pod tidelock-N need not be node N.
# These manifests have not been run on a Kubernetes cluster.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidelock
spec:
  replicas: 3 # change it here, like the image: the next apply would undo any other change
  ordinals:
    start: 1
  serviceName: tidelock-peers
  podManagementPolicy: Parallel # no pod is ready before a majority runs
  minReadySeconds: 10
  updateStrategy:
    type: OnDelete # a rolling update would wait only for /readyz; the guide's steps wait for /safez
    rollingUpdate: null # kubectl apply would keep the default of an existing StatefulSet
  selector:
    matchLabels:
      app.kubernetes.io/name: tidelock
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tidelock
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 35
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity: # one host must not take two voters with it
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: tidelock
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway # DoNotSchedule enforces it, but needs hosts with zones
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: tidelock
      containers:
        - name: tidelock
          image: tidelock # the name in your registry
          imagePullPolicy: IfNotPresent
          args: [node]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # Kubernetes 1.35 and later copy this label from the host. Before, the node has no zone.
            - name: RAFT_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - {name: RAFT_CONFIG, value: /config/tidelock.ini}
            # Clients are sent to this name, so it must resolve in every namespace.
            - {name: RAFT_ADVERTISE, value: $(POD).tidelock-peers.$(NAMESPACE).svc}
            # For kubectl exec tidelock-1 -- tidelock …, which gets no credentials from the pod.
            - {name: RAFT_ENDPOINTS, value: "$(RAFT_ADVERTISE):8100"}
            - {name: RAFT_TLS_CA, value: /tls/ca.pem}
            - {name: TMPDIR, value: /data}
          ports:
            - {name: discovery, containerPort: 9100}
            - {name: peers, containerPort: 9000}
            - {name: clients, containerPort: 8100}
            - {name: routes, containerPort: 8200}
          startupProbe: # a large state takes minutes to load
            httpGet: {scheme: HTTPS, port: clients, path: /livez}
            periodSeconds: 3
            failureThreshold: 300
          livenessProbe: # not /readyz, which fails while a node waits for init or for a majority
            httpGet: {scheme: HTTPS, port: clients, path: /livez}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: clients, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop: # until the service sends no more clients here
              sleep: {seconds: 5}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: script, mountPath: /script, readOnly: true}
            - {name: webhooks, mountPath: /webhooks, readOnly: true}
      volumes:
        - name: config
          configMap: {name: tidelock-config}
        - name: tls
          secret:
            secretName: tidelock-tls
            defaultMode: 0440
            items: # only these, whatever else the Secret has
              - {key: ca.pem, path: ca.pem}
              - {key: node.pem, path: node.pem}
              - {key: node.key, path: node.key}
        - name: script
          configMap: {name: tidelock-script, optional: true}
        - name: webhooks
          secret: {secretName: tidelock-webhooks, defaultMode: 0440, optional: true}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
