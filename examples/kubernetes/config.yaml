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

    [nodes]
    1 = tidelock-1.tidelock-peers:9000
    2 = tidelock-2.tidelock-peers:9000
    3 = tidelock-3.tidelock-peers:9000

    # To serve the routes of a script, uncomment this and the Service tidelock-routes. Mount the
    # secret of a webhook from a Secret. See docs/routes.md.
    # [routes]
    # listen = 0.0.0.0:8200
    # [webhook.stripe]
    # scheme = stripe
    # secret_file = /webhooks/stripe
