# The configuration of all nodes. They know each other by name, so a pod may get another address.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidelock
data:
  tidelock.ini: |
    persistent_state_path = /data
    bind = 0.0.0.0
    api-listen = 0.0.0.0:8100
    peer-apis = 1=tidelock-1.tidelock-peers:8100,2=tidelock-2.tidelock-peers:8100,3=tidelock-3.tidelock-peers:8100
    log-format = json
    # The script of a new cluster, from the ConfigMap tidelock-script. Default: a key-value store.
    # script = /script/machine.lua

    [nodes]
    1 = tidelock-1.tidelock-peers:9000
    2 = tidelock-2.tidelock-peers:9000
    3 = tidelock-3.tidelock-peers:9000

    # Requests come from the pods of the Ingress controller. Without proxies, all visitors would share
    # the rate of one host. These are all private networks; narrow them to that of your controller.
    [routes]
    listen = 0.0.0.0:8200
    proxies = 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, fc00::/7

    # The Secret tidelock-webhooks has a key for each webhook. See docs/scripts/routes.md.
    # [webhook.stripe]
    # scheme = stripe
    # secret_file = /webhooks/stripe
