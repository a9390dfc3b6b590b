# For test.sh: the name of a container that is stopped or cut off must not be looked up outside.
services:
  gateway: &isolated
    dns: 127.0.0.1
    dns_search: .
  node1: *isolated
  node2: *isolated
  node3: *isolated
  node4: *isolated
  node5: *isolated
  node6: *isolated
  balancer: *isolated
