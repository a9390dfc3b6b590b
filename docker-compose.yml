# Five nodes, and a gateway in front of them on 127.0.0.1:8001. See docs/operate/fixed-ids.md.
#
#   make build          # on macOS and Windows: make docker
#   docker compose up -d
#   curl -d '{"key":"hello","value":"world"}' 127.0.0.1:8001/set
#
# There is no TLS and no login, so the ports are published on 127.0.0.1 only. An empty variable for
# a port, such as NODE1_PORT=, chooses a free one.

x-confined: &confined
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Compose would try to pull the image for a service that lacks build.
x-service: &service
  <<: *confined
  image: ${TIDELOCK_IMAGE:-tidelock}
  build: .

x-node: &node
  RAFT_AUTO_INIT: "true" # empty volumes form a new cluster, without tidelock node init
  RAFT_CLUSTER: ${TIDELOCK_CLUSTER:-tidelock}
  RAFT_INSECURE: "true"
  # To serve the routes of a script, uncomment this, and add "127.0.0.1:820N:8200" to the ports of
  # node N. For webhooks, mount a file with their sections as RAFT_CONFIG. See
  # docs/scripts/routes.md.
  # RAFT_ROUTES_LISTEN: ":8200"

services:
  gateway:
    <<: *service
    command: [gateway, --listen, ":8001"]
    environment:
      RAFT_INSECURE: "true"
      RAFT_ENDPOINTS: 1=node1:8101,2=node2:8102,3=node3:8103,4=node4:8104,5=node5:8105
    healthcheck:
      test: [CMD, tidelock, ready, "127.0.0.1:8001"]
    ports: ["127.0.0.1:${GATEWAY_PORT-8001}:8001"]
    tmpfs: [/data, "/tmp:uid=65532"]

  node1:
    <<: *service
    environment:
      <<: *node
      RAFT_ID: 1
      RAFT_ADVERTISE: node1:9001
      RAFT_PEERS: 2=node2:9002,3=node3:9003,4=node4:9004,5=node5:9005
    ports: ["127.0.0.1:${NODE1_PORT-8101}:8101"]
    volumes: ["node1:/data"]

  node2:
    <<: *service
    environment:
      <<: *node
      RAFT_ID: 2
      RAFT_ADVERTISE: node2:9002
      RAFT_PEERS: 1=node1:9001,3=node3:9003,4=node4:9004,5=node5:9005
    ports: ["127.0.0.1:${NODE2_PORT-8102}:8102"]
    volumes: ["node2:/data"]

  node3:
    <<: *service
    environment:
      <<: *node
      RAFT_ID: 3
      RAFT_ADVERTISE: node3:9003
      RAFT_PEERS: 1=node1:9001,2=node2:9002,4=node4:9004,5=node5:9005
    ports: ["127.0.0.1:${NODE3_PORT-8103}:8103"]
    volumes: ["node3:/data"]

  node4:
    <<: *service
    environment:
      <<: *node
      RAFT_ID: 4
      RAFT_ADVERTISE: node4:9004
      RAFT_PEERS: 1=node1:9001,2=node2:9002,3=node3:9003,5=node5:9005
    ports: ["127.0.0.1:${NODE4_PORT-8104}:8104"]
    volumes: ["node4:/data"]

  node5:
    <<: *service
    environment:
      <<: *node
      RAFT_ID: 5
      RAFT_ADVERTISE: node5:9005
      RAFT_PEERS: 1=node1:9001,2=node2:9002,3=node3:9003,4=node4:9004
    ports: ["127.0.0.1:${NODE5_PORT-8105}:8105"]
    volumes: ["node5:/data"]

  # A further node, after: tidelock cluster add 6 node6:9006
  node6:
    <<: *service
    profiles: [node6]
    environment:
      <<: *node
      RAFT_ID: 6
      RAFT_ADVERTISE: node6:9006
      RAFT_JOIN: 1=node1:9001,2=node2:9002,3=node3:9003,4=node4:9004,5=node5:9005
    ports: ["127.0.0.1:${NODE6_PORT-8106}:8106"]
    volumes: ["node6:/data"]

  # A load balancer in front of the nodes.
  balancer:
    <<: *confined
    profiles: [balancer]
    image: ${HAPROXY_IMAGE:-haproxy:lts}
    stop_signal: SIGTERM
    ports: ["127.0.0.1:${BALANCER_PORT-8000}:8000"]
    volumes: ["./examples/docker/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
  node6:
