# Three or five nodes with TLS, which find each other by the name db. See docs/operate/containers.md.
#
#   export COMPOSE_FILE=examples/docker/discover.yml COMPOSE_PROJECT_NAME=db
#   docker compose up -d
#   docker compose exec node1 tidelock node init    # once; keep the token that it prints
#   docker compose up -d node4 node5                # to grow
#
# Each node is a service, because only so does it get a named volume. The replicas of --scale would
# share a named volume, and lose their anonymous ones with docker compose down.

x-certs:
  - &ca ${TIDELOCK_CERTS:-../../certs}/ca.pem:/certs/ca.pem:ro
  - &cert ${TIDELOCK_CERTS:-../../certs}/node.pem:/certs/node.pem:ro
  - &key ${TIDELOCK_CERTS:-../../certs}/node.key:/certs/node.key:ro

x-node: &node
  image: ${TIDELOCK_IMAGE:-tidelock}
  build: ../..
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  networks:
    default:
      aliases: [db]
  environment:
    RAFT_DISCOVER: db
    RAFT_CLUSTER: ${TIDELOCK_CLUSTER:-tidelock}
    RAFT_TRANSPORT_TLS_CERT: /certs/node.pem
    RAFT_TRANSPORT_TLS_KEY: /certs/node.key
    RAFT_TRANSPORT_TLS_CA: /certs/ca.pem
    RAFT_API_TLS_CERT: /certs/node.pem
    RAFT_API_TLS_KEY: /certs/node.key
    RAFT_API_TLS_CA: /certs/ca.pem
    # For docker compose exec node1 tidelock …
    RAFT_ENDPOINTS: 127.0.0.1:8101
    RAFT_TLS_CA: /certs/ca.pem
    TMPDIR: /data

services:
  node1:
    <<: *node
    hostname: node1
    ports: ["127.0.0.1:${NODE1_PORT-8101}:8101"]
    volumes: ["node1:/data", *ca, *cert, *key]

  node2:
    <<: *node
    hostname: node2
    ports: ["127.0.0.1:${NODE2_PORT-8102}:8101"]
    volumes: ["node2:/data", *ca, *cert, *key]

  node3:
    <<: *node
    hostname: node3
    ports: ["127.0.0.1:${NODE3_PORT-8103}:8101"]
    volumes: ["node3:/data", *ca, *cert, *key]

  node4:
    <<: *node
    profiles: [five]
    hostname: node4
    ports: ["127.0.0.1:${NODE4_PORT-8104}:8101"]
    volumes: ["node4:/data", *ca, *cert, *key]

  node5:
    <<: *node
    profiles: [five]
    hostname: node5
    ports: ["127.0.0.1:${NODE5_PORT-8105}:8101"]
    volumes: ["node5:/data", *ca, *cert, *key]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
