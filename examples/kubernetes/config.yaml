# The configuration of all nodes, however many there are.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidelock-config
data:
  tidelock.ini: |
    # The headless Service has the address of every pod.
    discover = tidelock-peers:9100
    listen = 0.0.0.0:9000
    api-listen = 0.0.0.0:8100
    persistent_state_path = /data
    log-format = json
    # The script of a new cluster, from the ConfigMap tidelock-script. Default: a key-value store.
    # script = /script/machine.lua

    [transport.tls]
    cert = /tls/node.pem
    key = /tls/node.key
    ca = /tls/ca.pem

    [api.tls]
    cert = /tls/node.pem
    key = /tls/node.key
    ca = /tls/ca.pem

    [routes]
    listen = 0.0.0.0:8200
    # The addresses of the Ingress controller, and of no other pod: these may name any visitor.
    # Default: none, so all visitors share the rate of one host.
    # proxies = 192.0.2.0/28

    # The Secret tidelock-webhooks has a key for each webhook. See docs/scripts/routes.md.
    # [webhook.stripe]
    # scheme = stripe
    # secret_file = /webhooks/stripe
