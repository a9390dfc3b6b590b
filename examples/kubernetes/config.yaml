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

    # Requests come from the pods of the Ingress controller. Without proxies, all visitors would share
    # the rate of one host. These are all private networks; narrow them to that of your controller.
    [routes]
    listen = 0.0.0.0:8200
    proxies = 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, fc00::/7

    # The Secret tidelock-webhooks has a key for each webhook. See docs/scripts/routes.md.
    # [webhook.stripe]
    # scheme = stripe
    # secret_file = /webhooks/stripe
