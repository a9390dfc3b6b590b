# Who may connect to the nodes. It takes a network plugin that enforces policies. Outgoing connections
# are not limited, because scripts may call services.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tidelock
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: tidelock
  policyTypes: [Ingress]
  ingress:
    - from: # the other nodes
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: tidelock
      ports: [{port: discovery}, {port: peers}, {port: clients}]
    - from: # clients and monitoring in this namespace, and in those that have the label too
        - podSelector:
            matchLabels:
              tidelock-client: "true"
        - namespaceSelector:
            matchLabels:
              tidelock-client: "true"
          podSelector:
            matchLabels:
              tidelock-client: "true"
      ports: [{port: clients}]
    - ports: [{port: routes}] # routes are public
