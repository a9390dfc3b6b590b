# The addresses of all pods, for discovery, and a name for each. They have to resolve before a pod is
# ready: a node waits until it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: tidelock-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: tidelock
  ports:
    - {name: discovery, port: 9100, targetPort: discovery}
    - {name: peers, port: 9000, targetPort: peers}
    - {name: clients, port: 8100, targetPort: clients}
---
# One address for HTTP and gRPC. Any node that is ready passes commands on to the leader.
apiVersion: v1
kind: Service
metadata:
  name: tidelock
spec:
  selector:
    app.kubernetes.io/name: tidelock
  ports:
    - {name: clients, port: 8100, targetPort: clients}
---
# The port for routes, which ingress.yaml publishes.
apiVersion: v1
kind: Service
metadata:
  name: tidelock-routes
spec:
  selector:
    app.kubernetes.io/name: tidelock
  ports:
    - {name: routes, port: 8200, targetPort: routes}
