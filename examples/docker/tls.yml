# TLS between the nodes and for all clients, on top of docker-compose.yml. See
# docs/operate/fixed-ids.md. Each container gets its own certificate and key from the directory
# TIDELOCK_CERTS.

x-api: &api
  RAFT_API_TLS_CERT: /certs/own.pem
  RAFT_API_TLS_KEY: /certs/own.key
  RAFT_API_TLS_CA: /certs/ca.pem
  RAFT_TLS_CA: /certs/ca.pem

x-peer: &peer
  <<: *api
  RAFT_TRANSPORT_TLS_CERT: /certs/own.pem
  RAFT_TRANSPORT_TLS_KEY: /certs/own.key
  RAFT_TRANSPORT_TLS_CA: /certs/ca.pem

services:
  gateway:
    environment: *api
    volumes:
      - &ca ${TIDELOCK_CERTS:-./certs}/ca.pem:/certs/ca.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/gateway.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/gateway.key:/certs/own.key:ro
  node1:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-1.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-1.key:/certs/own.key:ro
  node2:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-2.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-2.key:/certs/own.key:ro
  node3:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-3.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-3.key:/certs/own.key:ro
  node4:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-4.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-4.key:/certs/own.key:ro
  node5:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-5.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-5.key:/certs/own.key:ro
  node6:
    environment: *peer
    volumes:
      - *ca
      - ${TIDELOCK_CERTS:-./certs}/node-6.pem:/certs/own.pem:ro
      - ${TIDELOCK_CERTS:-./certs}/node-6.key:/certs/own.key:ro
  balancer:
    environment:
      TLS_CA: /certs/ca.pem
    volumes: [*ca]
